vips_DEPS := framework recipes mesosproto zkproto api trust net base
vips_PKGS := libprotobuf-c jansson libmnl libnftables ldns
vips_FUZZERS := vips
