report_PROTOS := wire.proto
report_DEPS := api trust net base
report_PKGS := libprotobuf-c jansson mpack
report_LIBS := -lm
