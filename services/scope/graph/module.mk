graph_DEPS := report api trust net base
graph_PKGS := libprotobuf-c
