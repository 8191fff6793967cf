cli_DEPS := universe seed survey sdk framework recipes mesosproto zkproto auth api trust net base
# libedit makes the shell's line a pleasure; without it there is the terminal's own
cli_PKGS := jansson yaml-0.1 $(shell pkg-config --exists libedit && echo libedit)
cli_PROGRAMS := paddock=main paddock-bench=bench_main
cli_FUZZERS := backup yaml_doc
