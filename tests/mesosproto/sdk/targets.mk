.PHONY: sdk-check sdk-pause-check sdk-machine-check
## make sdk-check     libpaddock, paddock framework and the guide's examples on real clusters; ONLY=examples,secure
sdk-check: $(PROGRAMS) $(O)/libpaddock.so.0 $(O)/paddock.pc
	@$(PROVE) tests/mesosproto/sdk/run.py

## make sdk-pause-check   a framework that is stopped for 90 s keeps its tasks, and a silent master is noticed
sdk-pause-check: $(PROGRAMS) $(O)/libpaddock.so.0
	@$(PROVE) tests/mesosproto/sdk/pause.py

## make sdk-machine-check MACHINE=COMMAND   follows the guide to frameworks with only the package on a bare Debian
sdk-machine-check:
	@[ -n "$(MACHINE)" ] || { echo "MACHINE must name a command that provides a bare machine: see tests/mesosproto/sdk/machine.py"; exit 2; }
	@DEB_BUILD_DIR=$(O) $(MAKE) -s deb
	@$(PROVE) tests/mesosproto/sdk/machine.py $(MACHINE)
