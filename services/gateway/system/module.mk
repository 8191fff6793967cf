system_DEPS := survey mesosproto zkproto api trust net base
system_PKGS := jansson libarchive libprotobuf-c
system_FUZZERS := system
