past_DEPS := cause view traffic links flowproto hub graph report auth api trust net base
past_PKGS := libprotobuf-c jansson libzstd
past_FUZZERS := past
