sdk_DEPS := framework recipes mesosproto zkproto api trust net base
sdk_PKGS := libprotobuf-c jansson
sdk_LIBRARIES := libpaddock.so.0=exports.map
sdk_FUZZERS := sdk_session
