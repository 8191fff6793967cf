links_DEPS := flowproto base
links_PKGS := libprotobuf-c
