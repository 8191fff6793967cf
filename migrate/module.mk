migrate_DEPS := seed framework recipes mesosproto zkproto api trust net base
migrate_PKGS := jansson yaml-0.1 lmdb zlib libcurl
migrate_LIBS := -lsnappy
migrate_PROGRAMS := zk-migrate=main
migrate_FUZZERS := migrate_config migrate_files
