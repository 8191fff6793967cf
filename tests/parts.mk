# The parts of the product, for make help, prove and bench with PART=name. A part is a top-level folder.
# .ci/steps names the suites of each part. BENCHMARKS_x lists the targets that measure it.
PARTS_ALL := store zkproto mesosproto master agent services migrate image appliance cluster lib security cli web docs
# The store's suite with real clients is also the test of the protocol's code.
SUITES = $(if $(filter zkproto,$(PART)),clients,$(shell .ci/suites targets $(PART)))

BENCHMARKS_web := bench-site
BENCHMARKS_store := bench-store bench-etcd
BENCHMARKS_mesosproto := bench-libmesos
BENCHMARKS_master := bench-master bench-takeover bench-api bench-utilisation
BENCHMARKS_agent := bench-agent bench-containers bench-scrape bench-slack bench-mesos
BENCHMARKS_services := bench-marathon bench-logs bench-scope bench-overlay bench-vips
BENCHMARKS_migrate := bench-migrate
BENCHMARKS_lib := bench-json

ifneq ($(filter prove bench help,$(MAKECMDGOALS)),)
$(if $(filter-out $(PARTS_ALL),$(PART)),$(error PART=$(PART) is none of: $(PARTS_ALL)))
endif
# Runs the targets in turn, because each may need the whole machine. A failure does not stop the later ones.
each_target = failed=; for target in $(1); do echo "== make $$target"; \
	$(MAKE) --no-print-directory $$target || failed+=" $$target"; done; \
	[ -z "$$failed" ] || { echo "failed:$$failed"; exit 1; }

.PHONY: prove bench coverage help
prove:
	@$(if $(PART),,$(error Name a part: make prove PART=master. The parts are: $(PARTS_ALL)))
	@$(call each_target,$(if $(PART_TESTS),check) $(SUITES))
bench:
	@$(if $(BENCHMARKS_$(or $(PART),store)),,$(error $(PART) has no benchmark of its own))
	@$(call each_target,$(BENCHMARKS_$(or $(PART),store)))

# These suites cannot count lines: they install other builds, or run no C code.
UNCOUNTED := deb-check packaged-check portable-check web-lint logs-packaged reference-% jepsen-cluster image-%
coverage: $(WEB_TOOLS)
	@tests/coverage '$(MODULE_DIRS)' check image-test $(filter-out $(UNCOUNTED) accept-% %-churn,$(sort $(SUITES)))

# A line that begins with "## " in a .mk file below PART or tests/PART is a line of `make help PART=name`.
help:
ifeq ($(PART),)
	@printf '%s\n' \
	 'make                  build the programs and pages into $(O)/' \
	 'make deps             install everything that the tests need (Debian 12)' \
	 'make check            unit tests; PART=store, MOD=tree or T=test_kv; SAN=address,undefined or SAN=thread' \
	 'make prove PART=x     all tests of one part, with real servers and clients' \
	 'make bench PART=x     its benchmarks; without PART, the store beside ZooKeeper' \
	 'make fuzz             every decoder for FUZZ_SECONDS=10; F=fuzz_dns runs one, FUZZ_SEED=n repeats a run' \
	 'make mutants          plant defects one at a time, and check that a test notices; M=name' \
	 'make coverage         line coverage of each module over all tests' \
	 'make fmt tidy lint    format the C code; check the layering rules; run the linters' \
	 'make docs man         regenerate the reference in docs/; build the manual pages' \
	 'make install          DESTDIR= PREFIX=/usr; also: make uninstall, make clean' \
	 'make deb rpm portable   a Debian or RPM package; an archive for any Linux with glibc 2.34' \
	 'make release          the package, the archive and the images with their checksums, into $(O)/release' \
	 'make compile_commands.json   tell an editor how each file is compiled' \
	 'make image            the appliance' \
	 '' \
	 'make help PART=x lists the other targets of a part: $(PARTS_ALL)'
else
	@sed -n 's/^## //p' /dev/null $(filter $(PART)/% tests/$(PART)/%,$(MAKEFILE_LIST))
	@echo 'make prove PART=$(PART) runs: $(strip $(if $(PART_TESTS),check) $(SUITES))'
endif
