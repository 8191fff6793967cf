.PHONY: volumes-check
## make volumes-check      external volumes with rclone's plugin, paddock volume, s3:// and hdfs://, as root; ONLY=follow
volumes-check: programs
	@$(PROVE) tests/agent/volumes/run.py
