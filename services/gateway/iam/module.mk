iam_DEPS := documents recipes zkproto auth api trust net base
iam_PKGS := jansson openssl
iam_FUZZERS := iam oidc
