AGENT_LAB := $(addprefix $(O)/paddock-,store master agent executor fetcher container)
.PHONY: agent-check bench-agent slack-check bench-slack

## make agent-check   tasks, groups, checks, recovery, fetcher and exec on a real agent; ONLY=fetch
agent-check: $(AGENT_LAB)
	@$(PROVE) tests/agent/run.py

## make bench-agent   time and memory of one agent; TASKS=100
bench-agent: $(AGENT_LAB)
	@$(PROVE) tests/agent/bench.py

## make slack-check   measured slack, revocable jobs and their eviction; ONLY=a-service
slack-check: programs
	@$(PROVE) tests/agent/slack.py

## make bench-slack   cpus in use and a service's p99 beside revocable jobs, as root; ROUNDS=5, SECONDS=20
bench-slack: programs
	@$(PROVE) tests/agent/bench_slack.py

.PHONY: bench-volumes
## make bench-volumes      a volume's move beside rsync, its downtime and its memory, as root; MIB=2048 FILES=1000000
bench-volumes: programs
	@$(PROVE) tests/agent/volumes/bench.py
