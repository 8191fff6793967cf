# The next leader finishes an eviction, and does not begin a second one.
o1 $rank(prod|1)
a1 $register(cpus:2;mem:16)
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(batch)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:2; mem:16> batch
f1 $launch($task(a|<cpus:1>), $task(b|<cpus:1>))
	a1 <- RunTask @0.0.0.0:0 a m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 b m1-S0 <cpus:1>
let fw #prod
f2 $subscribe(prod)
	f2 <- SUBSCRIBED
# No victim is killed before the place is stored.
stall
f2 $wants($one(cpus:1))
resume
	a1 <- KillTask a
failover
f2 $subscribe(prod)
	f2 <- SUBSCRIBED
f2 $wants($one(cpus:1))
let fw #fw
f1 $subscribe(batch)
	f1 <- SUBSCRIBED
a1 $reregister(cpus:2;mem:16|, tasks: [$runs(a), $runs(b)])
	a1 <- SlaveReregistered m1-S0
	a1 <- KillTask a
elapse 6000
# The victim ends while its asker is away, and the leader changes again.
f2 cut
a1 $update(a|KILLED|A)
	f1 <- UPDATE a TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
f1 $ack(a|A)
	a1 <- StatusUpdateAcknowledgement m1-S0 a +uuid
failover
f1 $subscribe(batch)
	f1 <- SUBSCRIBED
a1 $reregister(cpus:2;mem:16|, tasks: [$runs(b)])
	a1 <- SlaveReregistered m1-S0
elapse 6000
let fw #prod
f2 $subscribe(prod)
	f2 <- SUBSCRIBED
f2 $wants($one(cpus:1))
	f2 <- OFFERS m3-O0 m1-S0 <cpus:1; mem:16> prod
f2 $launch($task(web|<cpus:1>))
	place.end framework=prod role=prod agent=m1-S0 why="it was used"
	a1 <- RunTask @0.0.0.0:0 web m1-S0 <cpus:1>
elapse 3000
# A withdrawn request gives its place up, but the victim still ends as evicted.
let fw #fw
f2 $wants($one(cpus:1))
	a1 <- KillTask b
f2 $wants
	place.end framework=prod role=prod agent=m1-S0 why="its request was withdrawn"
a1 $update(b|KILLED|B)
	f1 <- UPDATE b TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
	f1 <- OFFERS m3-O1 m1-S0 <mem:16; cpus:1> batch
