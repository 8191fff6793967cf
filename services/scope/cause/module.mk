cause_DEPS := api trust net base
cause_PKGS := jansson
