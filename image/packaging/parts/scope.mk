$(call install_program,paddock-scope)
$(call install_program,paddock-probe)
$(call install_own_man,paddock-scope)
$(call install_own_man,paddock-probe)
$(call install_unit,paddock-scope.service)
$(call install_unit,paddock-probe.service)
USER_FILES += $(sort $(shell find examples/scope -type f ! -name '*.pyc'))

## make scope-image   a container image of the map's app and probe, into build/; it needs no registry and no Docker
.PHONY: scope-image
scope-image:
	@$(MAKE) --no-print-directory NEED_BPF=1 $(O)/paddock-scope $(O)/paddock-probe pages
	@image/packaging/make-scope-image $(O) $(O)/paddock-scope-image.tar $(VERSION)
