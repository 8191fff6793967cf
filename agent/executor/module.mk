executor_DEPS := output container yamldoc framework recipes mesosproto zkproto api trust net base
executor_PKGS := libprotobuf-c
executor_PROGRAMS := paddock-executor=main
executor_FUZZERS := store_handshake
