.PHONY: volumes-check
## make volumes-check      external volumes with rclone's plugin, paddock volume, s3:// and hdfs://, as root; ONLY=follow
volumes-check: programs
	@$(PROVE) tests/agent/volumes/run.py

.PHONY: volume-moves-check
## make volume-moves-check export, import and moves of persistent volumes, as root; ONLY=export
volume-moves-check: programs
	@$(PROVE) tests/agent/volumes/moves_run.py

.PHONY: volume-safety-check
## make volume-safety-check  kept, deleted and growing volumes, app resize, and random operations; SEED=7 STEPS=100
volume-safety-check: programs
	@$(PROVE) tests/agent/volumes/safety.py

.PHONY: volume-rules-check sim-volumes
## make volume-rules-check  lost, unknown and replaced volumes, and moves that go back, as root; ONLY=older-state
volume-rules-check: programs
	@$(PROVE) tests/agent/volumes/rules.py

## make sim-volumes        the rules for volumes under random commands and faults; SEEDS=10000, or SEED=7 for one history
sim-volumes: $(O)/tests/services/marathon/test_volume_sim
	@$<
