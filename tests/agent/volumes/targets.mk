.PHONY: volumes-check
## make volumes-check      external volumes with rclone's plugin, paddock volume, s3:// and hdfs://, as root; ONLY=follow
volumes-check: programs
	@$(PROVE) tests/agent/volumes/run.py

.PHONY: volume-moves-check
## make volume-moves-check export, import and moves of persistent volumes, as root; ONLY=export
volume-moves-check: programs
	@$(PROVE) tests/agent/volumes/moves_run.py
