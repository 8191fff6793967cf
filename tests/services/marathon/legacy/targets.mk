.PHONY: import-check import-long-check
## make import-check   paddock import takes over real tasks from every storage version, and refuses damaged state
import-check: programs
	@$(PROVE) tests/services/marathon/legacy/run.py
## make import-long-check   an import beside a real balancer, one that is killed, and one into a secure cluster
import-long-check: programs $(O)/tests/security/issue
	@ONLY=$${ONLY:-long} $(PROVE) tests/services/marathon/legacy/run.py long_moves

.PHONY: adopt-check
## make adopt-check   paddock adopt reads a played Mesos cluster; LONG=1 adds 5,000 agents, of which 100 are silent
adopt-check: programs
	@$(PROVE) tests/services/marathon/legacy/adopt.py $(if $(LONG),long)

.PHONY: move-check
## make move-check MESOS=DIR   docs/moving/mesos.md moves a real Mesos cluster, and takes it back; needs root; V=1 shows all
move-check: programs
	@MESOS=$(abspath $(MESOS)) unshare --net --mount --pid --fork --mount-proc --kill-child \
		bash -c 'ip link set lo up && $(PROVE) tests/services/marathon/legacy/real_move.py; exit $$?'
