## make cli-cluster-check   paddock up, run, logs, exec, drain, app and down on whole clusters; ONLY=run,app
.PHONY: cli-cluster-check
cli-cluster-check: $(PROGRAMS)
	@$(PROVE) tests/cli/whole_cluster.py

## make apply-check   paddock apply on a local cluster, and the page "A first application"; needs root
.PHONY: apply-check
apply-check: $(PROGRAMS)
	@$(PROVE) tests/cli/apply.py

## make compose-check   the data, images and network of a Compose project, and a project of the last release; needs root
.PHONY: compose-check
compose-check: $(PROGRAMS)
	@$(PROVE) tests/cli/compose_behaviour.py

## make compose-volumes-check   a project's volumes through edits and moves, and one-off commands; needs root
.PHONY: compose-volumes-check
compose-volumes-check: $(PROGRAMS)
	@$(PROVE) tests/cli/compose_volumes.py

## make compose-operator-check   the files that a team's operator may apply, and what a dry run tells; needs root
.PHONY: compose-operator-check
compose-operator-check: $(PROGRAMS)
	@$(PROVE) tests/cli/compose_operator.py

## make compose-setbacks   Compose projects with failing releases, closed paths and a later Docker Engine; needs root
.PHONY: compose-setbacks
compose-setbacks: $(PROGRAMS)
	@$(PROVE) tests/cli/compose_setbacks.py

## make compose-diff   the same projects under Docker with Compose and under Paddock; needs root; ONLY=data FACTS=1
.PHONY: compose-diff
compose-diff: $(PROGRAMS)
	@$(PROVE) tests/cli/compose_diff/run.py

## make cli-daily-check   a team's operator deploys, and uses events, cp, port-forward and members' names, on a secure cluster
.PHONY: cli-daily-check
cli-daily-check: $(PROGRAMS)
	@$(PROVE) tests/cli/daily.py

## make cli-check     paddock from the outside: a store, every zk command, the leader killed
.PHONY: cli-check
cli-check: $(PROGRAMS)
	@$(PROVE) tests/cli/run.py

## make cluster-upgrade-check   a whole cluster of the release f358160 is upgraded one daemon at a time, under its tasks
RELEASED_CLUSTER = RELEASED=f358160 TARGETS=programs tests/store/upgrade/old -O0
.PHONY: released-cluster cluster-upgrade-check
released-cluster:
	@$(RELEASED_CLUSTER) >/dev/null
cluster-upgrade-check: $(PROGRAMS)
	@old=$$($(RELEASED_CLUSTER)) && OLD=$$old $(PROVE) tests/cli/upgrade.py
