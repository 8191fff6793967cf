# `make install` installs the library if `make` could build it. The package, the archive and the image insist on it.
$(if $(libmesos_LIBRARIES),$(call install_library,libmesos.so))
portable image-staged: libmesos
