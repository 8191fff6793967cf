# An Apache Mesos leader's agents keep their marks, and the wait for them outlasts our first leader.
let in {info: {id: #%1, hostname: h, resources: [<cpus:2>]} %2}
let out {id: #%1, timestamp: {nanoseconds: 1000000} %2}
let drained , deactivated: true, drain_info: {state: DRAINED, config: {}}
let draining , drain_info: {state: DRAINING, config: {max_grace_period: {nanoseconds: 7}}}
let back ReregisterSlave {slave: {id: #%1, hostname: h, resources: [<cpus:2>]} %2}
failover apache {slaves: {slaves: [$in(away), $in(empty|$drained), $in(busy|$draining), $in(resting|, deactivated: true), $in(plain)]}, unreachable: {slaves: [$out(lost|$drained)]}, gone: {slaves: [$out(dead)]}}
failover
f1 $subscribe(r)
	f1 <- SUBSCRIBED
f1 RECONCILE {tasks: [{task_id: #x}, {task_id: #y, agent_id: #away}, {task_id: #z, agent_id: #unlisted}]}
f1 RECONCILE {tasks: [{task_id: #u, agent_id: #lost}, {task_id: #v, agent_id: #dead}]}
	f1 <- UPDATE u TASK_UNREACHABLE "Reconciliation: Task is unreachable" lost REASON_RECONCILIATION +nanoseconds
	f1 <- UPDATE v TASK_GONE_BY_OPERATOR "Reconciliation: Task is gone" dead REASON_RECONCILIATION
a1 $back(empty)
	a1 <- SlaveReregistered empty
a2 $back(busy|, tasks: [$runs(t)])
	f1 <- UPDATE t TASK_RUNNING "Unreachable agent re-reregistered" busy REASON_AGENT_REREGISTERED
	a2 <- SlaveReregistered busy
	a2 <- DrainSlave +nanoseconds mark_gone=0
a3 $back(resting)
	a3 <- SlaveReregistered resting
a4 $back(lost)
	a4 <- SlaveReregistered lost
a5 $back(dead)
	a5 <- Shutdown "Agent has been marked gone"
a6 $back(plain)
	a6 <- SlaveReregistered plain
	f1 <- OFFERS m3-O0 plain <cpus:2> r
o1 REACTIVATE_AGENT {agent_id: #resting}
	f1 <- OFFERS m3-O1 resting <cpus:2> r
o1 DRAIN_AGENT {agent_id: #away}
elapse 30000
	f1 <- UPDATE y TASK_UNREACHABLE "Reconciliation: Task is unreachable" away REASON_RECONCILIATION +nanoseconds
	f1 <- FAILURE away
failover
f1 $subscribe(r)
	f1 <- SUBSCRIBED
f1 RECONCILE {tasks: [{task_id: #x}, {task_id: #y, agent_id: #away}]}
	f1 <- UPDATE x TASK_UNKNOWN "Reconciliation: Task is unknown" REASON_RECONCILIATION
	f1 <- UPDATE y TASK_UNREACHABLE "Reconciliation: Task is unreachable" away REASON_RECONCILIATION +nanoseconds
