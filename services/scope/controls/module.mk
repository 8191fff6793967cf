controls_DEPS := hub graph report auth api trust net base
controls_PKGS := libprotobuf-c jansson
