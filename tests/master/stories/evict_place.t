# The place is kept while its victims end one by one, and for 30 s afterwards.
o1 $rank(prod|1)
a1 $register(cpus:3;mem:256;ports:[1-9])
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(batch)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:3; mem:256; ports:[1-9]> batch
f1 $launch($task(a|<cpus:1>), $task(b|<cpus:1;ports:[5-5]>), $task(c|<cpus:0.5>))
	f1 <- OFFERS m1-O1 m1-S0 <cpus:0.5; mem:256; ports:[1-4, 6-9]> batch
	a1 <- RunTask @0.0.0.0:0 a m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 b m1-S0 <cpus:1; ports:[5-5]>
	a1 <- RunTask @0.0.0.0:0 c m1-S0 <cpus:0.5>
let fw #prod
f2 $subscribe(prod)
	f2 <- SUBSCRIBED
let fw #fw
# An offer is enough: it is rescinded once it has had a second to be answered, and nothing is evicted.
f2 $wants($one(cpus:0.5))
elapse 1100
	f1 <- RESCIND m1-O1
	f2 <- OFFERS m1-O2 m1-S0 <cpus:0.5; mem:256; ports:[1-4, 6-9]> prod
f2 $decline
	place.end framework=prod role=prod agent=m1-S0 why="it was declined"
	f1 <- OFFERS m1-O3 m1-S0 <cpus:0.5; mem:256; ports:[1-4, 6-9]> batch
f1 $decline
# Declining a place without victims bars nothing. A fixed port decides who goes.
f2 $wants($one(cpus:2;ports:[5-5]))
	a1 <- KillTask b
	a1 <- KillTask c
a1 $update(c|KILLED|A)
	f1 <- UPDATE c TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
# The victims' framework is offered nothing of the place. The asker declines a smaller offer.
f1 REVIVE
	f1 <- OFFERS m1-O4 m1-S0 <mem:256; ports:[1-4, 6-9]> batch
f1 $decline
f2 REVIVE
	f2 <- OFFERS m1-O5 m1-S0 <mem:256; ports:[1-4, 6-9]> prod
f2 $decline
f2 SUPPRESS
a1 $update(b|KILLED|B)
	f2 <- OFFERS m1-O6 m1-S0 <cpus:2; ports:[1-9]; mem:256> prod
	f1 <- UPDATE b TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
# The asker does not answer.
f1 REVIVE
elapse 29000
elapse 1100
	place.end framework=prod role=prod agent=m1-S0 why="its offer was not answered"
	f2 <- RESCIND m1-O6
	f1 <- OFFERS m1-O7 m1-S0 <cpus:2; ports:[1-9]; mem:256> batch
