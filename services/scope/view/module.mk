view_DEPS := graph report api trust net base
view_PKGS := libprotobuf-c libpcre2-8
view_LIBS := -lm
view_FUZZERS := map_query map_report map_wire
