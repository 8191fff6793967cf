executor_DEPS := output container framework recipes mesosproto zkproto api trust net base
executor_PKGS := libprotobuf-c
executor_PROGRAMS := paddock-executor=main
# The launcher binds all symbols once. Bound lazily, each of its children would do so again (container/launcher.h).
executor_LIBS := -Wl,-z,now
