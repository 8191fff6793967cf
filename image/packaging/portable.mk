# The portable archive: what `make install` gives, with every library but glibc's own in lib/paddock.
# Our programs and libraries are linked again, to look there. DT_RPATH, unlike DT_RUNPATH, also holds for the libraries' own needs.
PORTABLE := paddock-$(VERSION)-linux-$(shell uname -m)
PORTABLE_LDFLAGS := -s -Wl,--disable-new-dtags,-rpath,'$$ORIGIN/../lib/paddock'

## make portable      one archive for any Linux with glibc 2.36 or later, into build/; make it on Debian 12
## make portable-check   unpacks it on a root that has nothing but glibc and a shell, and runs paddock demo there
.PHONY: portable portable-check
portable: all $(PROGRAMS:$(O)/%=$(O)/portable/bin/%) $(LIBRARIES:$(O)/%=$(O)/portable/lib/%)
	@rm -rf $(O)/portable/$(PORTABLE)
	@$(MAKE) -s --no-print-directory install DESTDIR=$(O)/portable/$(PORTABLE) PREFIX= SYSCONFDIR=/etc >/dev/null
	@image/packaging/make-portable $(O)/portable $(PORTABLE) $(O)/$(PORTABLE).tar.gz
portable-check: portable
	@tests/image/packaging/portable $(O)/$(PORTABLE).tar.gz
