# The portable archive: what `make install` gives, with every library but glibc's own in lib/paddock.
# Our programs and libraries are linked again, to look there. DT_RPATH, unlike DT_RUNPATH, also holds for the libraries' own needs.
PROCESSOR := $(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null)))
PORTABLE := paddock-$(VERSION)-linux-$(PROCESSOR)
PORTABLE_LDFLAGS := -s -static-libgcc -Wl,--as-needed,--disable-new-dtags,-rpath,'$$ORIGIN/../lib/paddock'
# Debian's shared libarchive, libstdc++ and libgcc_s need glibc 2.36, so the programs contain the parts that they use.
# The linker drops libarchive's unused table of all formats, which would need libxml2.
STATIC_ARCHIVE := -Wl,--gc-sections,--exclude-libs,libarchive.a -l:libarchive.a -lnettle -lacl -llzma -lzstd -llz4 -lbz2 -lz
portable_libs = $(patsubst -larchive,$(STATIC_ARCHIVE),$(patsubst -lsnappy,-l:libsnappy.a -l:libstdc++.a,$(1)))
$(O)/portable/old_glibc.o: image/packaging/old_glibc.c $(O)/recorded/compiler
	@mkdir -p $(@D) && $(CC) $(CPPFLAGS) $(CFLAGS) -c -o $@ $<

## make portable      one archive for any Linux with glibc 2.34 or later, into build/; make it on Debian 12
## make portable-check   unpacks it on a root that has nothing but glibc and a shell, and runs paddock demo there
## make rpm           the files of that archive as an RPM package, into build/
## make portable-oldest  the same with glibc 2.34, from conda-forge
.PHONY: portable portable-check portable-oldest rpm
portable: all $(PROGRAMS:$(O)/%=$(O)/portable/bin/%) $(LIBRARIES:$(O)/%=$(O)/portable/lib/%)
	@rm -rf $(O)/portable/$(PORTABLE)
	@$(MAKE) -s --no-print-directory install DESTDIR=$(O)/portable/$(PORTABLE) PREFIX= SYSCONFDIR=/etc >/dev/null
	@image/packaging/make-portable $(O)/portable $(PORTABLE) $(O)/$(PORTABLE).tar.gz
rpm: portable
	@image/packaging/make-rpm $(O)/portable/$(PORTABLE) $(O) $(PROCESSOR)
portable-check: portable
	@tests/image/packaging/portable $(O)/$(PORTABLE).tar.gz
portable-oldest: portable
	@sysroot=$$($(PROVE) -c 'from lab import conda; print(conda.package("sysroot_linux-64"))') && \
		tests/image/packaging/portable $(O)/$(PORTABLE).tar.gz "$$sysroot/x86_64-conda-linux-gnu/sysroot"

## make arm64         the packages, the archive and the appliance for arm64, into build/arm64; needs tests/lib/deps arm64
## make arm64-check   the unit tests for arm64, under qemu-user
.PHONY: arm64 arm64-check
FOR_ARM64 = image/builder/for-arm64 make -s --no-print-directory -j$$(nproc) PADDOCK_COMMIT=$(PADDOCK_COMMIT)
arm64: $(WEB_PACKAGES)
	@$(FOR_ARM64) rpm && $(FOR_ARM64) deb && $(FOR_ARM64) image
arm64-check:
	@TEST_SECONDS=$${TEST_SECONDS:-1800} $(FOR_ARM64) check J=$$(nproc) T='$(T)' SAMPLES=
