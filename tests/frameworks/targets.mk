## make frameworks-check   Spark, Flink, Kubernetes and Singularity on paddock up; ONLY=spark-client
.PHONY: frameworks-check
frameworks-check: programs
	@$(PROVE) tests/frameworks/run.py
