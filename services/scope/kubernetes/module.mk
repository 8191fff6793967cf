kubernetes_DEPS := controls past cause hub graph report yamldoc auth api trust net base
kubernetes_PKGS := libprotobuf-c jansson
kubernetes_FUZZERS := kubernetes
