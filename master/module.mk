master_FOLDERS := allocator eviction server views
master_PROTOS := apache.proto
master_DEPS := auth recipes mesosproto zkproto auth api trust net base
master_PKGS := libprotobuf-c jansson libpcre2-8 lmdb
master_PROGRAMS := paddock-master=main
master_FUZZERS := master apache_registry
