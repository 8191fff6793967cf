gateway_DEPS := packages universe system iam audit secrets documents survey framework recipes mesosproto zkproto auth api trust net base
gateway_PKGS := libprotobuf-c jansson
gateway_PROGRAMS := paddock-gateway=main
gateway_FUZZERS := gateway backup_schedule
