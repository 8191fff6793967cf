flows_DEPS := flowproto net base
flows_PKGS := libbpf libmnl
flows_INCLUDES := -DFLOWS_BPF_OBJECT='"$(O)/flows/hooks.bpf"'
flows_FUZZERS := flow_netlink

# The probe carries its BPF programs within itself. Without a clang that can compile them, the file is empty, and each
# later `make` looks for clang again. NEED_BPF=1 makes that an error; the package and the images are built so.
BPF_CC ?= clang
FLOWS_BPF := $(O)/flows/hooks.bpf
FLOWS_NO_BPF := paddock-probe is built without BPF, because $(BPF_CC) is not installed
image-staged portable: NEED_BPF := 1
.PHONY: look-for-clang
$(O)/flows/bpf_io.o: $(FLOWS_BPF)
$(FLOWS_BPF): $(wildcard services/scope/flows/bpf/*) services/scope/flows/event.h \
		$(if $(shell test -s $(FLOWS_BPF) || echo empty),look-for-clang)
	@mkdir -p $(@D); if $(BPF_CC) -target bpf -fsyntax-only -x c - <<<'#include <stdbool.h>' 2>/dev/null; then \
		$(SAY) "  BPF  $@" && $(BPF_CC) -target bpf -O2 -g -Wall -fdebug-compilation-dir=. \
			-idirafter /usr/include/$$($(CC) -print-multiarch) -c -o $@ services/scope/flows/bpf/hooks.c; \
	elif [ -n "$(NEED_BPF)" ]; then echo "This build needs BPF: install clang." >&2; exit 1; \
	else echo "  $(FLOWS_NO_BPF); install it and run make again to see short connections' processes and UDP."; \
		[ -e $@ ] && [ ! -s $@ ] || : > $@; fi
