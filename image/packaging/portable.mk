# The portable archive: what `make install` gives, with every library but glibc's own in lib/paddock.
# Our programs and libraries are linked again, to look there. DT_RPATH, unlike DT_RUNPATH, also holds for the libraries' own needs.
PORTABLE := paddock-$(VERSION)-linux-$(shell uname -m)
PORTABLE_LDFLAGS := -s -static-libgcc -Wl,--as-needed,--disable-new-dtags,-rpath,'$$ORIGIN/../lib/paddock'
# Debian's shared libarchive, libstdc++ and libgcc_s need glibc 2.36, so the programs contain the parts that they use.
STATIC_ARCHIVE := -l:libarchive.a -lnettle -lacl -llzma -lzstd -llz4 -lbz2 -lz
portable_libs = $(patsubst -larchive,$(STATIC_ARCHIVE),$(patsubst -lsnappy,-l:libsnappy.a -l:libstdc++.a,$(1)))
$(O)/portable/old_glibc.o: image/packaging/old_glibc.c $(O)/recorded/compiler
	@mkdir -p $(@D) && $(CC) $(CPPFLAGS) $(CFLAGS) -c -o $@ $<

## make portable      one archive for any Linux with glibc 2.34 or later, into build/; make it on Debian 12
## make portable-check   unpacks it on a root that has nothing but glibc and a shell, and runs paddock demo there
## make rpm           the files of that archive as an RPM package, into build/
.PHONY: portable portable-check rpm
portable: all $(PROGRAMS:$(O)/%=$(O)/portable/bin/%) $(LIBRARIES:$(O)/%=$(O)/portable/lib/%)
	@rm -rf $(O)/portable/$(PORTABLE)
	@$(MAKE) -s --no-print-directory install DESTDIR=$(O)/portable/$(PORTABLE) PREFIX= SYSCONFDIR=/etc >/dev/null
	@image/packaging/make-portable $(O)/portable $(PORTABLE) $(O)/$(PORTABLE).tar.gz
rpm: portable
	@image/packaging/make-rpm $(O)/portable/$(PORTABLE) $(O)
portable-check: portable
	@tests/image/packaging/portable $(O)/$(PORTABLE).tar.gz
