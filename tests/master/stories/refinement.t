# A refined reservation is offered only to frameworks that know the form; an operator moves one in a step.
let refined {name: cpus, type: SCALAR, scalar: #1, reservations: [{type: DYNAMIC, role: r}, {type: DYNAMIC, role: r/sub}]}
a1 $reregister(cpus:1|, checkpointed_resources: [$reserved(cpus|1)])
	a1 <- SlaveReregistered m1-S0
f1 $subscribe(r/sub)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus(reservations: [(DYNAMIC,r)]):1> r/sub
f1 $accept({type: RESERVE, reserve: {resources: [$refined]}})
	a1 <- CheckpointResources <cpus(reservations: [(DYNAMIC,r),(DYNAMIC,r/sub)]):1>
	f1 <- OFFERS m1-O1 m1-S0 <cpus(reservations: [(DYNAMIC,r),(DYNAMIC,r/sub)]):1> r/sub
f1 TEARDOWN
	f1 <- end of stream
f2 SUBSCRIBE {framework_info: {user: u, name: n, role: r/sub}}
	f2 <- SUBSCRIBED
o1 RESERVE_RESOURCES {agent_id: $agent, source: [$refined], resources: [$reserved(cpus|2)]}
	400 Invalid RESERVE operation on agent m1-S0 at a1@10.0.0.1:5051 (h): 'source' and 'resources' may differ in dynamic reservations alone
o1 RESERVE_RESOURCES {agent_id: $agent, source: [$refined], resources: [$reserved(cpus|1)]}
	a1 <- CheckpointResources <cpus(reservations: [(DYNAMIC,r)]):1>
	f2 <- OFFERS m1-O2 m1-S0 <cpus(reservations: [(DYNAMIC,r)]):1>
