# The record of an unconfirmed change is older than a volume that a task uses. The agent is not told to drop that volume.
a1 $register(cpus:1;disk:100)
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(r|, $can(SHARED_RESOURCES))
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:1; disk:100> r
stall
f1 $accept({type: RESERVE, reserve: {resources: [$reserved(disk|100)]}})
failover
a1 $reregister(cpus:1;disk:100|, checkpointed_resources: [$volume(v|100)], frameworks: [$info(r)], tasks: [{name: t, task_id: #t, framework_id: $fw, agent_id: $agent, state: TASK_RUNNING, resources: [$volume(v|100)]}])
	a1 <- SlaveReregistered m1-S0
