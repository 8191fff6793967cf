# Tasks with executors, and the choice between agents.
o1 priorities [{"role": "prod", "priority": 9}, {"role": "mid", "priority": 5}]
let fw #mid
f1 $subscribe(mid)
	f1 <- SUBSCRIBED
a1 $register(cpus:3;mem:64;disk:1)
	a1 <- SlaveRegistered m1-S0
	f1 <- OFFERS m1-O0 m1-S0 <cpus:3; mem:64; disk:1> mid
f1 $launch($task(mid|<cpus:3;mem:64>))
	a1 <- RunTask @0.0.0.0:0 mid m1-S0 <cpus:3; mem:64>
f1 SUPPRESS
let fw #fw
f2 $subscribe(batch)
	f2 <- SUBSCRIBED
let agent #m1-S1
a2 $register(cpus:4;mem:32;disk:1)
	a2 <- SlaveRegistered m1-S1
	f2 <- OFFERS m1-O1 m1-S1 <cpus:4; mem:32; disk:1> batch
let own {name: t, task_id: #%1, agent_id: $agent, resources: [<cpus:1>], executor: {executor_id: #own, command: {value: x}}}
f2 $accept({type: LAUNCH_GROUP, launch_group: {executor: {type: DEFAULT, executor_id: #pod, resources: [<cpus:1;mem:32;disk:1>]}, task_group: {tasks: [$task(p1|<cpus:1>), $task(p2|<cpus:1>)]}}}, {type: LAUNCH, launch: {task_infos: [$own(deaf)]}})
	a2 <- RunTaskGroup pod <cpus:1; mem:32; disk:1> DEFAULT p1 m1-S1 <cpus:1> pod <cpus:1; mem:32; disk:1> DEFAULT p2 m1-S1 <cpus:1> pod <cpus:1; mem:32; disk:1> DEFAULT launch_executor=1
	a2 <- RunTask @0.0.0.0:0 deaf m1-S1 <cpus:1> own launch_executor=1
a2 $update(deaf|RUNNING|D)
	f2 <- UPDATE deaf TASK_RUNNING m1-S1 +uuid
f2 SUPPRESS
let fw #prod
f3 $subscribe(prod)
	f3 <- SUBSCRIBED
let fw #fw
# The lowest priority goes first. A pod ends as a whole, and is enough for three requests.
f3 $wants($one(cpus:1), $one(cpus:1), $one(cpus:1))
	a2 <- KillTask p1
	a2 <- KillTask p2
f3 SUPPRESS
a2 $update(p1|KILLED|A)
	f3 <- OFFERS m1-O2 m1-S1 <cpus:1> prod
	f2 <- UPDATE p1 TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S1 REASON_CONTAINER_PREEMPTED +uuid
a2 $update(p2|KILLED|B)
	f2 <- UPDATE p2 TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S1 REASON_CONTAINER_PREEMPTED +uuid
a2 ExitedExecutor {slave_id: $agent, framework_id: $fw, executor_id: #pod, status: 0}
	f2 <- FAILURE m1-S1 pod status=0
# Places that a launch leaves are offered again.
f3 $launch($task(w1|<cpus:1>))
	place.end framework=prod role=prod agent=m1-S1 why="it was used"
	f3 <- OFFERS m1-O3 m1-S1 <cpus:2; mem:32; disk:1> prod
	a2 <- RunTask @0.0.0.0:0 w1 m1-S1 <cpus:1>
f3 $launch($task(w2|<cpus:1>))
	place.end framework=prod role=prod agent=m1-S1 why="it was used"
	f3 <- OFFERS m1-O4 m1-S1 <cpus:1; mem:32; disk:1> prod
	a2 <- RunTask @0.0.0.0:0 w2 m1-S1 <cpus:1>
f3 $launch($task(w3|<cpus:1>))
	place.end framework=prod role=prod agent=m1-S1 why="it was used"
	a2 <- RunTask @0.0.0.0:0 w3 m1-S1 <cpus:1>
# An executor that ignores the kill is shut down after 30 s.
f3 $wants($one(cpus:1))
	a2 <- KillTask deaf
elapse 29000
elapse 1100
	a2 <- ShutdownExecutor own
a2 $update(deaf|GONE|C)
	f3 <- OFFERS m1-O5 m1-S1 <cpus:1; mem:32; disk:1> prod
	f2 <- UPDATE deaf TASK_KILLED "Evicted: role 'prod' has a higher priority and needed the place" m1-S1 REASON_CONTAINER_PREEMPTED +uuid
