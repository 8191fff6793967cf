executor_DEPS := output container framework recipes mesosproto zkproto api trust net base
executor_PKGS := libprotobuf-c
executor_PROGRAMS := paddock-executor=main
