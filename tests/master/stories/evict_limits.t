# Whom the master never evicts.
o1 priorities [{"role": "prod", "priority": 5}, {"role": "peer", "priority": 5}, {"role": "r", "priority": -1}]
a1 $register(cpus:5;disk:10)
	a1 <- SlaveRegistered m1-S0
let fw #db
f1 $subscribe(r)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:5; disk:10> r
f1 $accept({type: RESERVE, reserve: {resources: [$reserved(disk|10)]}}, {type: CREATE, create: {volumes: [$volume(v|10)]}}, {type: LAUNCH, launch: {task_infos: [$task(db|<cpus:1>, $volume(v|10))]}})
	a1 <- CheckpointResources <disk(reservations: [(DYNAMIC,r)]):10>
	a1 <- CheckpointResources <disk(reservations: [(DYNAMIC,r)])[v:d]:10>
	a1 <- RunTask @0.0.0.0:0 db m1-S0 <cpus:1; disk(reservations: [(DYNAMIC,r)])[v:d]:10>
	f1 <- OFFERS m1-O1 m1-S0 <cpus:4> r
f1 $decline
let fw #peer
f2 $subscribe(peer)
	f2 <- SUBSCRIBED
	f2 <- OFFERS m1-O2 m1-S0 <cpus:4> peer
f2 $launch($task(peer|<cpus:1>))
	f2 <- OFFERS m1-O3 m1-S0 <cpus:3> peer
	a1 <- RunTask @0.0.0.0:0 peer m1-S0 <cpus:1>
f2 $decline
let fw #fw
f3 $subscribe(batch)
	f3 <- SUBSCRIBED
	f3 <- OFFERS m1-O4 m1-S0 <cpus:3> batch
f3 $launch($task(a|<cpus:1>), $task(b|<cpus:1>), $task(c|<cpus:1>))
	a1 <- RunTask @0.0.0.0:0 a m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 b m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 c m1-S0 <cpus:1>
let fw #prod
f4 $subscribe(prod)
	f4 <- SUBSCRIBED
let fw #fw
# Neither a task with a volume nor one of equal priority counts, so four cpus cannot be had.
f4 $wants($one(cpus:4), $one(cpus:1|, agent_id: #elsewhere))
evictions
	{"counts":{"priority":0,"memory":0},"evictions":[],"places":[],"requests":[{"framework_id":"prod","role":"prod","priority":5,"resources":"cpus:4","count":1,"message":"evicting tasks of lower priority would not make it fit on any agent that it may use"},{"framework_id":"prod","role":"prod","priority":5,"resources":"cpus:1","agent_id":"elsewhere","count":1,"message":"evicting tasks of lower priority would not make it fit on any agent that it may use"}]}
# The victims' role keeps its guarantee.
o1 UPDATE_QUOTA {quota_configs: [{role: batch, guarantees: {cpus: #2}}]}
f4 $wants($one(cpus:2))
evictions
	{"counts":{"priority":0,"memory":0},"evictions":[],"places":[],"requests":[{"framework_id":"prod","role":"prod","priority":5,"resources":"cpus:2","count":1,"message":"evicting would take a role below its quota guarantee"}]}
# The asker keeps its limit, which counts places whose victims still run.
o1 UPDATE_QUOTA {quota_configs: [{role: batch}, {role: prod, limits: {cpus: #1.5}}]}
f4 $wants($one(cpus:1), $one(cpus:1))
	a1 <- KillTask a
elapse 2000
evictions
	{"counts":{"priority":1,"memory":0},"evictions":[{"time":1.34,"cause":"priority","task_id":"a","framework_id":"fw","role":"batch","agent_id":"m1-S0","hostname":"h","message":"Evicted: role 'prod' has a higher priority and needed the place","ended":false}],"places":[{"framework_id":"prod","role":"prod","agent_id":"m1-S0","hostname":"h","resources":"cpus:1","state":"evicting","victims":[{"framework_id":"fw","task_id":"a"}]}],"requests":[{"framework_id":"prod","role":"prod","priority":5,"resources":"cpus:1","count":2,"message":"it would take its role above its quota limit"}]}
# A victim that finishes its work in its grace period has finished.
a1 $update(a|FINISHED|A)
	f4 <- OFFERS m1-O5 m1-S0 <cpus:1> prod
	f3 <- UPDATE a TASK_FINISHED m1-S0 +uuid
