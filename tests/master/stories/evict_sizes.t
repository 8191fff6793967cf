# A framework with requests of two sizes.
o1 $rank(prod|1)
a1 $register(cpus:3)
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(batch)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:3> batch
f1 $launch($task(a|<cpus:1>), $task(b|<cpus:2>))
	a1 <- RunTask @0.0.0.0:0 a m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 b m1-S0 <cpus:2>
let fw #prod
f2 $subscribe(prod)
	f2 <- SUBSCRIBED
let fw #fw
f2 $wants($one(cpus:2), $one(cpus:1))
	a1 <- KillTask a
	a1 <- KillTask b
# The large place waits for the small one, so that the small task does not take it.
a1 $update(b|KILLED|A)
	f1 <- UPDATE b TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
# It waits no longer than 2 s.
elapse 2100
	f2 <- OFFERS m1-O1 m1-S0 <cpus:2> prod
# The small task takes it all the same. Its own place is given up, and the large request gets that
# and the rest without another victim.
f2 $launch($task(small|<cpus:1>))
	place.end framework=prod role=prod agent=m1-S0 why="its task found other room"
	place.end framework=prod role=prod agent=m1-S0 why="another task of its framework took a part of it"
	a1 <- RunTask @0.0.0.0:0 small m1-S0 <cpus:1>
a1 $update(a|KILLED|B)
	f2 <- OFFERS m1-O2 m1-S0 <cpus:2> prod
	f1 <- UPDATE a TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
f2 $launch($task(large|<cpus:2>))
	place.end framework=prod role=prod agent=m1-S0 why="it was used"
	a1 <- RunTask @0.0.0.0:0 large m1-S0 <cpus:2>
# A v0 driver asks with a message of its own.
o1 $rank(top|2)
d3 RegisterFramework {framework: {user: u, name: n, role: top}}
	d3 <- FrameworkRegistered
d3 ResourceRequest {framework_id: #m1-0000, requests: [$one(cpus:1)]}
	a1 <- KillTask small
