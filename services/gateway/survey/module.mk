survey_DEPS := framework recipes mesosproto zkproto api trust net base
survey_PKGS := libprotobuf-c jansson
survey_FUZZERS := survey
