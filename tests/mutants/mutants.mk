# Defects on purpose, and who notices them. M=name,name2 some of them, J=2 at once, DOC=1 writes tests/mutants/README.md
.PHONY: mutants mutants-programs
mutants-programs: $(O)/tests/store/sim/raft_sim $(O)/tests/store/sim/cluster_sim $(O)/tests/store/sim/move_sim $(O)/tests/master/sim/mesos_sim $(filter $(addprefix %/,$(filter test_%,$(shell sed -n 's/^[^\#|]*| *unit \([^|]*\)|.*/\1/p' tests/mutants/mutants.tbl 2>/dev/null))),$(TESTS))
mutants:
	@$(MAKE) --no-print-directory MUTANTS=1 mutants-programs
	@O=build/mutants M='$(M)' J=$(J) DOC=$(DOC) PYTHONDONTWRITEBYTECODE=1 $(PYTHON) tests/mutants/run.py
