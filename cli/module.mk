cli_FOLDERS := adopt apps backup bench compose consistency local machines security status tasks volumes zk
cli_DEPS := legacy universe seed survey report sdk framework recipes mesosproto zkproto yamldoc auth api trust net base
# libedit makes the shell's line a pleasure; without it there is the terminal's own
cli_PKGS := jansson $(shell pkg-config --exists libedit && echo libedit)
cli_PROGRAMS := paddock=main paddock-bench=bench/bench_main
cli_FUZZERS := backup compose
