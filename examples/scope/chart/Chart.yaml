apiVersion: v2
name: paddock-scope
description: A live map of what runs and who talks to whom
type: application
version: 0.1.0
appVersion: latest
