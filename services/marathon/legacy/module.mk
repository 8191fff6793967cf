legacy_PROTOS := marathon.proto metronome.proto
legacy_DEPS := framework recipes mesosproto zkproto api trust net base
legacy_PKGS := libprotobuf-c jansson libarchive
legacy_LIBS := -lm
legacy_FUZZERS := legacy
