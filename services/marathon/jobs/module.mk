jobs_DEPS := admission framework recipes mesosproto zkproto auth api trust net base
jobs_PKGS := libprotobuf-c jansson
jobs_FUZZERS := jobs
