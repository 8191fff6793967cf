## make frameworks-check   Spark, Flink and Kubernetes from conda-forge on paddock up; ONLY=spark-client
.PHONY: frameworks-check
frameworks-check: programs
	@$(PROVE) tests/frameworks/run.py
