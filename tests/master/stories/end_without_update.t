# An agent reports that a task has ended, and is lost before it can send the update. The framework still learns of the end.
failover
let agent #m2-S0
let ended {name: t, task_id: #%1, framework_id: $fw, agent_id: $agent, state: TASK_GONE, resources: [<cpus:1>]}
a1 $register(cpus:1)
	a1 <- SlaveRegistered m2-S0
f1 $subscribe(r)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m2-O0 m2-S0 <cpus:1> r
f1 $launch($task(t|<cpus:1>))
	a1 <- RunTask @0.0.0.0:0 t m2-S0 <cpus:1>
a1 $reregister(cpus:1|, tasks: [$ended(t)])
	a1 <- SlaveReregistered m2-S0
	f1 <- OFFERS m2-O1 m2-S0 <cpus:1> r
a1 sleeps
elapse 16000
	f1 <- RESCIND m2-O1
	f1 <- UPDATE t TASK_GONE "Reconciliation: Latest task state" m2-S0 REASON_RECONCILIATION
	f1 <- FAILURE m2-S0
