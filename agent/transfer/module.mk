transfer_DEPS := container yamldoc download mesosproto api trust net base
transfer_PKGS := libarchive libxxhash
transfer_PROGRAMS := paddock-transfer=main
transfer_FUZZERS := transfer
