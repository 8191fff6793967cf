audit_DEPS := documents auth recipes zkproto api trust net base
audit_PKGS := jansson
audit_FUZZERS := audit
