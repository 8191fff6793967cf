# make lint: clang-tidy on all C, the tests' too, shellcheck on all shell, flake8 on all Python, mypy on all but what
# tests/lint/untyped names, eslint on all JavaScript.
# A C file is looked at again when it or a header of ours that it includes has changed: the first run takes one to three
# minutes, the next ones seconds. Nothing needs to be built for it.
LINT_FLAGS = -std=c17 $(CPPFLAGS) -isystem tests/lint $(LLHTTP_CFLAGS)
LINT_ALL := .clang-tidy tests/lint/clang-tidy $(wildcard tests/lint/*.h tests/lint/sys/*.h)
LINTED := $(patsubst %.c,$(O)/lint/%.ok,$(sort $(filter-out lib/base/mutant.c,$(foreach m,$(MODULES),$(call sources,$(m))) \
	$(wildcard tests/*/*.c tests/*/*/*.c tests/*/*/*/*.c tests/*/*/*/*/*.c))))
# $(call lint_c,FLAGS): the target's one C file, and which headers it includes
lint_c = @mkdir -p $(@D) && tests/lint/clang-tidy $< $(LINT_FLAGS) $(1) \
	-Wp,-MMD,$(@:.ok=.d) -Wp,-MT,$@ -Wp,-MP && touch $@
define lint_module
$(O)/lint/$($(1)_DIR)/%.ok: $($(1)_DIR)/%.c $(LINT_ALL) | $(O)/inc/$(1)/.made
	$$(call lint_c,$$($(1)_CFLAGS) -I$(O)/inc/$(1))
endef
$(foreach m,$(MODULES),$(eval $(call lint_module,$(m))))
$(O)/lint/tests/%.ok: tests/%.c $(LINT_ALL) | $(MODULES:%=$(O)/inc/%/.made)
	$(call lint_c,$(foreach m,$(MODULES),$($(m)_CFLAGS)) $(TEST_INCLUDES))

.PHONY: lint lint-c lint-scripts
# L='master/ tests/master/' looks only at paths that begin so
lint-c: $(if $(L),$(filter $(patsubst %,$(O)/lint/%%,$(L:.c=)),$(LINTED)),$(LINTED))
lint-scripts:
	@tests/lint/scripts sh | xargs -r shellcheck
	@tests/lint/scripts python | xargs -r flake8
	@tests/lint/mypy
	@! gofmt -d tests/master/clients tests/reference/fleet tests/bench/etcd | grep .
	@tests/lint/scripts js | grep -v '^web/' | xargs -r tests/lint/eslint
lint:
	@env -u MAKEFLAGS -u MFLAGS $(MAKE) -s --no-print-directory -k -j$(shell nproc) O=$(O) CC=$(CC) lint-scripts lint-c
	@echo "lint: $(words $(LINTED)) C files, $$(tests/lint/scripts sh | wc -l) shell, $$(tests/lint/scripts python | wc -l) Python, $$(tests/lint/scripts js | wc -l) JavaScript"
