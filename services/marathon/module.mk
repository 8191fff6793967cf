marathon_FOLDERS := api definition relocation server
marathon_DEPS := jobs admission framework recipes mesosproto zkproto auth api trust net base
marathon_PKGS := libprotobuf-c jansson
marathon_PROGRAMS := paddock-marathon=main
marathon_FUZZERS := marathon
