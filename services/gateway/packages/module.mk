packages_DEPS := universe secrets documents framework recipes mesosproto zkproto auth api trust net base
packages_PKGS := libprotobuf-c jansson
packages_FUZZERS := installed
