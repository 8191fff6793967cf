shelf_DEPS := past hub graph report recipes zkproto auth api trust net base
shelf_PKGS := libprotobuf-c jansson
