image_DEPS := api trust net base
image_PKGS := jansson
image_PROGRAMS := paddock-slot=main
image_SRCS := bundle.c efi.c extensions_io.c loader_io.c payload_io.c secure_boot_io.c slots_io.c
image_FUZZERS := bundle

IMAGE_OUT ?= $(O)/image
IMAGE_STAGED = $(O)/staged
IMAGE_BUILDER = $(PYTHON) -B image/builder/main.py $(if $(VARIANT),--variant $(VARIANT)) --out $(IMAGE_OUT) \
	$(if $(IMAGE_VERSION),--version '$(IMAGE_VERSION)') $(if $(EXTENSION),--extension '$(EXTENSION)')

# Alone in the initrd, so static.
$(O)/image/init: $(O)/image/main_initrd.o $(O)/image/loader_io.o $(O)/libbase.a
	@$(SAY) "  LD   $@" && $(CC) -static $(filter --coverage,$(LDFLAGS)) -o $@ $^

## make image-signed  make image and image-sign in one step, with release.key and release.pem, which it makes if they are missing
.PHONY: image-signed
image-signed: image $(if $(KEY),,release.pem)
	@$(MAKE) --no-print-directory image-sign $(if $(KEY),,KEY=release.key CERT=release.pem)

# Neither file is ever made anew, not even by make -B: the nodes and their firmware trust only these.
release.pem:
	@if [ ! -e release.key ] && [ ! -e $@ ]; then openssl genrsa -out release.key 2048 && \
		echo "Made release.key. Keep it secret and do not lose it: your nodes install only updates that it has signed."; fi
	@[ -e $@ ] || openssl req -x509 -key release.key -days 3650 -subj /CN=release -out $@

.PHONY: image image-staged image-sign image-lock image-outdated
image-staged: NEED_BPF := 1
image-staged: all $(O)/image/init
	@rm -rf $(IMAGE_STAGED)
	@$(MAKE) -s --no-print-directory install DESTDIR=$(IMAGE_STAGED) PREFIX=/usr SYSCONFDIR=/etc >/dev/null
	@cp $(O)/paddock-slot $(IMAGE_STAGED)/usr/bin/ && cp $(O)/image/init $(IMAGE_STAGED)/

ifneq ($(findstring VERSION_CODENAME=trixie,$(file </etc/os-release)),)
image image-sign image-lock image-outdated:
	@env -u MAKEFLAGS -u MFLAGS image/builder/in-debian-12 \
		make -s -j$$(nproc) O=$(O)/debian-12 IMAGE_OUT=$(IMAGE_OUT) PADDOCK_COMMIT=$(PADDOCK_COMMIT) $@
else
## make image         the appliance, into build/image; VARIANT=metal, EXTENSION=docker, IMAGE_VERSION=, OVERLAY=folder, APPEND=arguments
image: $(if $(EXTENSION),,image-staged)
	@$(IMAGE_BUILDER) build --staged $(IMAGE_STAGED) $(if $(OVERLAY),--overlay '$(OVERLAY)') --append='$(APPEND)'

## make image-sign    KEY=release.key signs it into build/image/signed; with CERT= also for Secure Boot
image-sign:
	@$(IMAGE_BUILDER) sign $(if $(KEY),--key '$(KEY)') $(if $(CERT),--cert '$(CERT)')

## make image-lock    the current versions of Debian's packages into image/packages.lock
image-lock:
	@$(IMAGE_BUILDER) lock

## make image-outdated   lists the locked packages for which Debian has newer versions; SBOM=FILE.spdx.json those of an image
image-outdated:
	@$(IMAGE_BUILDER) outdated $(if $(SBOM),--sbom '$(SBOM)')
endif
