# A service of a high role gets the place of batch tasks, and of only as many as it needs.
a1 $register(cpus:4;mem:1024;ports:[1-9])
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(batch)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:4; mem:1024; ports:[1-9]> batch
f1 $launch($task(old|<cpus:1>), $task(young|<cpus:1>), $task(big|<cpus:2>|, kill_policy: {grace_period: {nanoseconds: 99000000000}}))
	f1 <- OFFERS m1-O1 m1-S0 <mem:1024; ports:[1-9]> batch
	a1 <- RunTask @0.0.0.0:0 old m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 young m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 big m1-S0 <cpus:2> +nanoseconds
f1 $decline
a1 $update(old|RUNNING|A)
	f1 <- UPDATE old TASK_RUNNING m1-S0 +uuid
a1 $update(big|RUNNING|B)
	f1 <- UPDATE big TASK_RUNNING m1-S0 +uuid
let fw #prod
f2 $subscribe(prod/web)
	f2 <- SUBSCRIBED
	f2 <- OFFERS m1-O2 m1-S0 <mem:1024; ports:[1-9]> prod/web
f2 $decline
let fw #fw
# While no priority is set, nothing is evicted.
f2 $wants($one(cpus:1;mem:32))
elapse 3000
evictions
	{"counts":{"priority":0,"memory":0},"evictions":[],"places":[],"requests":[{"framework_id":"prod","role":"prod/web","priority":0,"resources":"cpus:1; mem:32","count":1,"message":"no priority is set, so nothing is evicted"}]}
# A role has its parent's priority. The task that has done the least work goes.
o1 $rank(prod|100)
	a1 <- KillTask young
# A repeated request evicts nothing more.
f2 $wants($one(cpus:1;mem:32))
elapse 2000
evictions
	{"counts":{"priority":1,"memory":0},"evictions":[{"time":4.22,"cause":"priority","task_id":"young","framework_id":"fw","role":"batch","agent_id":"m1-S0","hostname":"h","message":"Evicted: role 'prod/web' has a higher priority and needed the place","ended":false}],"places":[{"framework_id":"prod","role":"prod/web","agent_id":"m1-S0","hostname":"h","resources":"cpus:1; mem:32","state":"evicting","victims":[{"framework_id":"fw","task_id":"young"}]}],"requests":[{"framework_id":"prod","role":"prod/web","priority":100,"resources":"cpus:1; mem:32","count":1,"message":"a place is kept for it"}]}
# The victim's executor calls the signal a failure. The place comes despite the filter.
a1 $update(young|FAILED|C)
	f2 <- OFFERS m1-O3 m1-S0 <mem:1024; cpus:1; ports:[1-9]> prod/web
	f1 <- UPDATE young TASK_KILLED "Evicted: role 'prod/web' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
f1 $ack(young|C)
	a1 <- StatusUpdateAcknowledgement m1-S0 young +uuid
# The agent has missed the acknowledgement.
a1 $update(young|FAILED|C)
	f1 <- UPDATE young TASK_KILLED "Evicted: role 'prod/web' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
# The launch uses the request up.
f2 $launch($task(web|<cpus:1;mem:32>))
	place.end framework=prod role=prod/web agent=m1-S0 why="it was used"
	a1 <- RunTask @0.0.0.0:0 web m1-S0 <cpus:1; mem:32>
elapse 3000
# The cheaper task is spared, since it would not be enough. The grace period is cut to 30 s.
# The second request would not fit, so it evicts nothing.
f2 $wants($one(cpus:2), $one(cpus:2))
	a1 <- KillTask big +nanoseconds
# A kill by the framework replaces the one that would be repeated, so it carries the bound too.
f1 KILL {task_id: #big}
	a1 <- KillTask big +nanoseconds
elapse 1000
a1 $update(big|KILLED|D)
	f2 <- OFFERS m1-O4 m1-S0 <cpus:2; mem:992; ports:[1-9]> prod/web
	f1 <- UPDATE big TASK_KILLED "Evicted: role 'prod/web' has a higher priority and needed the place" m1-S0 REASON_CONTAINER_PREEMPTED +uuid
f1 $ack(big|D)
	a1 <- StatusUpdateAcknowledgement m1-S0 big +uuid
# An asker that declines its place cannot evict for a minute, also under the next leader.
f2 $decline
	place.end framework=prod role=prod/web agent=m1-S0 why="it was declined"
	f1 <- OFFERS m1-O5 m1-S0 <cpus:2; mem:992; ports:[1-9]> batch
f1 $launch($task(again|<cpus:2>))
	a1 <- RunTask @0.0.0.0:0 again m1-S0 <cpus:2>
failover
a1 $reregister(cpus:4;mem:1024;ports:[1-9]|, tasks: [$runs(old), $runs(again)])
	a1 <- SlaveReregistered m1-S0
	a1 <- RunTask @0.0.0.0:0 web m1-S0 <cpus:1; mem:32>
let fw #prod
f2 $subscribe(prod/web)
	a1 <- UpdateFramework @0.0.0.0:0
	f2 <- SUBSCRIBED
	f2 <- OFFERS m2-O0 m1-S0 <mem:992; ports:[1-9]> prod/web
f2 $decline
f2 $wants($one(cpus:2))
elapse 55000
evictions
	{"counts":{"priority":0,"memory":0},"evictions":[],"places":[],"requests":[{"framework_id":"prod","role":"prod/web","priority":100,"resources":"cpus:2","count":1,"message":"the framework has declined a place, and cannot evict for a minute"}]}
elapse 6000
	a1 <- KillTask again
