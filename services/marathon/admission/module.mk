admission_DEPS := framework recipes mesosproto zkproto auth api trust net base
admission_PKGS := libprotobuf-c jansson
