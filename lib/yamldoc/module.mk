yamldoc_DEPS := api trust net base
yamldoc_PKGS := jansson yaml-0.1
yamldoc_FUZZERS := yaml_doc
