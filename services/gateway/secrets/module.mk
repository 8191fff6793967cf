secrets_DEPS := documents recipes zkproto api trust net base
secrets_PKGS := jansson
secrets_FUZZERS := secrets
