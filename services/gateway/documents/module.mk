documents_DEPS := recipes zkproto api trust net base
documents_PKGS := jansson
documents_FUZZERS := documents
