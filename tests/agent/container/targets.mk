$(O)/tests/agent/container/test_containerizer: | $(O)/paddock-container

.PHONY: containers-check bench-containers
## make containers-check   isolation, images, networks and Docker, as root; ONLY=parity, STARTS=200
containers-check: programs
	@$(PROVE) tests/agent/container/check.py
## make bench-containers   start times beside runc and docker, and many starts at once; ROUNDS=10, AT_ONCE=100
bench-containers: programs
	@$(PROVE) tests/agent/container/bench.py

.PHONY: resources-check old-kernels-check
## make resources-check    GPUs, pinned CPUs, bandwidth, custom resources and SELinux labels, as root; ONLY=gpus
resources-check: programs
	@$(PROVE) tests/agent/container/resources.py
## make old-kernels-check  the daemons without the system calls that came after Linux 5.14, 5.4 and 5.2, as root
old-kernels-check: programs
	@$(PROVE) tests/agent/container/old_kernels.py
