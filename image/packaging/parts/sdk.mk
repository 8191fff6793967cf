$(call install_library,libpaddock.so.0,libpaddock.so)
$(call install_file,644,mesosproto/sdk/paddock.h,$(PREFIX)/include/paddock.h)
$(call install_file,644,$(O)/paddock.pc,$(LIBDIR)/pkgconfig/paddock.pc)
$(O)/paddock.pc: mesosproto/sdk/paddock.pc.in VERSION
	@mkdir -p $(@D) && sed 's#@VERSION@#$(VERSION)#' $< > $@
$(call install_man,libpaddock,3,write a scheduler or an executor)
USER_FILES += $(sort $(wildcard examples/own-framework/*.*))
