links_DEPS := flowproto report base
links_PKGS := libprotobuf-c
