logs_DEPS := output auth api trust net base
logs_PKGS := jansson libsystemd
logs_PROGRAMS := paddock-logs=main
logs_FUZZERS := logs
