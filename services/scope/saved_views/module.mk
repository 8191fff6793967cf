saved_views_DEPS := past hub graph report recipes zkproto auth api trust net base
saved_views_PKGS := libprotobuf-c jansson
