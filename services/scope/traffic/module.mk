traffic_DEPS := links flowproto hub graph report auth api trust net base
traffic_PKGS := libprotobuf-c jansson
