output_DEPS := api trust net base
output_PKGS := jansson zlib
output_FUZZERS := output_index
