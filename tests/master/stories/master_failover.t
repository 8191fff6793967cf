# The next master knows all tasks at once, and repeats a launch and a kill that were lost.
a1 $register(cpus:4)
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(r)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:4> r
f1 $launch($task(running|<cpus:1>), $task(vanished|<cpus:1>))
	f1 <- OFFERS m1-O1 m1-S0 <cpus:2> r
	a1 <- RunTask @0.0.0.0:0 running m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 vanished m1-S0 <cpus:1>
a1 $update(running|RUNNING|A)
	f1 <- UPDATE running TASK_RUNNING m1-S0 +uuid
a1 $update(vanished|RUNNING|B)
	f1 <- UPDATE vanished TASK_RUNNING m1-S0 +uuid
stall
f1 $launch($task(unheard|<cpus:1>))
	f1 <- OFFERS m1-O2 m1-S0 <cpus:1> r
failover
status
	o1 <- active=0 a1@10.0.0.1:5051 <cpus:4> <cpus:3> deactivated=0
	stored: t/fw/unheard t/fw/vanished t/fw/running f/fw a/m1-S0
f1 $subscribe(r)
	f1 <- SUBSCRIBED
f1 RECONCILE {}
	f1 <- UPDATE vanished TASK_RUNNING "Reconciliation: Latest task state" m1-S0 REASON_RECONCILIATION
	f1 <- UPDATE running TASK_RUNNING "Reconciliation: Latest task state" m1-S0 REASON_RECONCILIATION
f1 RECONCILE {tasks: [{task_id: #x, agent_id: $agent}]}
f1 KILL {task_id: #running}
a1 $reregister(cpus:4|, tasks: [$runs(running)])
	f1 <- UPDATE vanished TASK_GONE "Reconciliation: Task is unknown to the agent" m1-S0 REASON_RECONCILIATION
	a1 <- SlaveReregistered m1-S0
	a1 <- RunTask @0.0.0.0:0 unheard m1-S0 <cpus:1>
	f1 <- UPDATE unheard TASK_STAGING "Reconciliation: Latest task state" m1-S0 REASON_RECONCILIATION
	a1 <- KillTask running
	f1 <- UPDATE x TASK_GONE "Reconciliation: Task is unknown to the agent" m1-S0 REASON_RECONCILIATION
	f1 <- OFFERS m2-O0 m1-S0 <cpus:2> r
# This report may have crossed the launch: the agent is asked.
a1 $reregister(cpus:4|, tasks: [$runs(running)])
	f1 <- RESCIND m2-O0
	a1 <- SlaveReregistered m1-S0 unheard TASK_STAGING m1-S0
	a1 <- KillTask running
	f1 <- OFFERS m2-O1 m1-S0 <cpus:2> r
# The failover timeout counts from the end of the time to re-register.
failover
elapse 89000
status
	o1 <- active=0 a1@10.0.0.1:5051 <cpus:4> deactivated=0
	stored: a/m1-S0 t/fw/running t/fw/unheard f/fw
elapse 2000
a1 $reregister(cpus:4|, tasks: [$runs(running)], frameworks: [$info(r)])
	a1 <- SlaveReregistered m1-S0
	a1 <- ShutdownFramework
