hub_DEPS := graph report auth api trust net base
hub_PKGS := libprotobuf-c jansson
hub_FUZZERS := map_logins
