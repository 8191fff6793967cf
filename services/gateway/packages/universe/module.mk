universe_DEPS := api trust net base
universe_PKGS := jansson libpcre2-8
universe_FUZZERS := mustache json_schema repository
