flowproto_DEPS := base
flowproto_PKGS := libprotobuf-c
flowproto_PROTOS := flows.proto
