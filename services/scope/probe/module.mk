probe_DEPS := flows flowproto report container yamldoc download mesosproto api trust net base
probe_PKGS := jansson libprotobuf-c
probe_PROGRAMS := paddock-probe=main
probe_FUZZERS := probe
