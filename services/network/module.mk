network_DEPS := vips framework recipes mesosproto zkproto auth api trust net base
network_PKGS := libprotobuf-c jansson libmnl
network_PROGRAMS := paddock-net=main
network_FUZZERS := overlay
