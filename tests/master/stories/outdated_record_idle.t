# An unconfirmed record is older than an idle volume, and names one that has left. The agent's volumes count.
a1 $register(cpus:1;disk:100)
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(r|, $can(SHARED_RESOURCES))
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:1; disk:100> r
stall
f1 $accept({type: RESERVE, reserve: {resources: [$reserved(disk|100)]}}, {type: CREATE, create: {volumes: [$volume(old|100)]}})
failover
a1 $reregister(cpus:1;disk:100|, checkpointed_resources: [$volume(new|100)])
	a1 <- SlaveReregistered m1-S0
# A DESTROY that the agent has really missed is repeated.
stall
o1 DESTROY_VOLUMES {agent_id: $agent, volumes: [$volume(new|100)]}
failover
a1 $reregister(cpus:1;disk:100|, checkpointed_resources: [$volume(new|100)])
	a1 <- SlaveReregistered m1-S0
	a1 <- CheckpointResources <disk(reservations: [(DYNAMIC,r)]):100>
