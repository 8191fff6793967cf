links_DEPS := flowproto report api trust net base
links_PKGS := libprotobuf-c
links_FUZZERS := flow_update
