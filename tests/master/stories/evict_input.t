# Priorities and requests that are not valid, and who may set and see them.
o1 $rank(prod|1.5)
	400 Failed to validate the priorities: The priority of role 'prod' must be an integer from -2147483648 to 2147483647, or null to remove it
o1 $rank(prod|"1")
	400 Failed to validate the priorities: The priority of role 'prod' must be an integer from -2147483648 to 2147483647, or null to remove it
o1 $rank(prod|2147483648)
	400 Failed to validate the priorities: The priority of role 'prod' must be an integer from -2147483648 to 2147483647, or null to remove it
o1 priorities [{"role": "prod", "priority": 1}, {"role": "a//b", "priority": 1}]
	400 Failed to validate the priorities: Invalid role 'a//b': Role names cannot start or end with a slash, or contain two adjacent ones
o1 priorities [{"role": "prod", "weight": 1}]
	400 Failed to validate the priorities: Each entry has a role and a priority, and nothing else, as in [{"role": "prod", "priority": 100}]
o1 priorities {"role": "prod", "priority": 1}
	400 Failed to validate the priorities: Expecting a list such as [{"role": "prod", "priority": 100}]
as dev operator /
o1 $rank(prod|1)
	403 Only an admin of the cluster may set priorities
status
	stored:
as root admin /
o1 $rank(prod|-2147483648)
o1 $rank(prod|null)
o1 $rank(prod|7)
deny update_weights
o1 $rank(prod|8)
	403 Not authorized to update the priority of role 'prod'
f1 $subscribe(prod, batch)
	f1 <- SUBSCRIBED
let as {resources: [{name: cpus, type: SCALAR, scalar: #%2, allocation_info: {role: %1} %3}]}
f1 $wants($as(prod|1), $as(prod|-1))
	400 Failed to validate scheduler::Call: Request 2 has invalid resources: Invalid scalar resource 'cpus': it must be a number from 0 on
f1 $wants($one(cpus:1), $as(other|2), $as(prod|3|, revocable: {}), $as(batch|4), $as(prod|5), {})
evictions
	{"counts":{"priority":0,"memory":0},"evictions":[],"places":[],"requests":[{"framework_id":"fw","resources":"cpus:1","count":1,"message":"the framework does not have exactly one role, so the resources must name one in allocation_info"},{"framework_id":"fw","resources":"cpus:2","count":1,"message":"allocation_info names a role that the framework does not have"},{"framework_id":"fw","role":"prod","priority":7,"resources":"cpus{REV}:3","count":1,"message":"no task is evicted for revocable resources, volumes or other disks"},{"framework_id":"fw","role":"batch","priority":0,"resources":"cpus:4","count":1,"message":"no role in use has a lower priority"},{"framework_id":"fw","role":"prod","priority":7,"resources":"cpus:5","count":1,"message":"evicting tasks of lower priority would not make it fit on any agent that it may use"},{"framework_id":"fw","resources":"","count":1,"message":"the framework does not have exactly one role, so the resources must name one in allocation_info"}]}
# An agent's own eviction is counted, and shown only to those who may see the task.
a1 $register(cpus:1)
	a1 <- SlaveRegistered m1-S0
	f1 <- OFFERS m1-O0 m1-S0 <cpus:1> batch
f1 $launch($task(t|<cpus:1>))
	a1 <- RunTask @0.0.0.0:0 t m1-S0 <cpus:1>
a1 $update(t|KILLED|A|, reason: REASON_CONTAINER_PREEMPTED, message: 'short of memory')
	f1 <- UPDATE t TASK_KILLED "short of memory" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
	f1 <- OFFERS m1-O1 m1-S0 <cpus:1> prod
f1 $wants
evictions
	{"counts":{"priority":0,"memory":1},"evictions":[{"time":1.4,"cause":"memory","task_id":"t","framework_id":"fw","role":"batch","agent_id":"m1-S0","hostname":"h","message":"short of memory","ended":true}],"places":[],"requests":[]}
as guest viewer /other
evictions
	{"counts":{"priority":0,"memory":1},"evictions":[],"places":[],"requests":[]}
