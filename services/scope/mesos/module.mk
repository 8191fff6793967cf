mesos_DEPS := controls past cause view traffic links flowproto hub graph report framework recipes mesosproto zkproto auth api trust net base
mesos_PKGS := libprotobuf-c jansson
