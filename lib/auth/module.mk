auth_DEPS := api trust net base
auth_PKGS := jansson libjwt openssl
auth_FUZZERS := admission login

# libjwt 3 has none of the calls that token_io.c makes.
$(if $(shell pkg-config --atleast-version=3 libjwt 2>/dev/null && echo newer), \
	$(error libjwt 3 has another interface: install libjwt 1, and name its directory in PKG_CONFIG_PATH))
