# A drain with a wait kills nothing while a framework moves its tasks, also under the next master.
let mover SUBSCRIBE {framework_info: {user: u, name: n, id: $fw, checkpoint: true, failover_timeout: 60, role: r, labels: {labels: [{key: paddock.moves_tasks}]}}}
let drain DRAIN_AGENT {agent_id: $agent, paddock_wait: {nanoseconds: 5000000000}}
a1 $register(cpus:2)
	a1 <- SlaveRegistered m1-S0
f1 $mover
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:2>
f1 $launch($task(t|<cpus:2>))
	a1 <- RunTask @0.0.0.0:0 t m1-S0 <cpus:2>
o1 DRAIN_AGENT {agent_id: $agent, paddock_wait: {nanoseconds: -1}}
	400 'paddock_wait' must be from 0 to 24 days
o1 $drain
	f1 <- INVERSE_OFFERS m1-O1 m1-S0 +nanoseconds +nanoseconds
# It can be called off, since nothing has been killed.
o1 REACTIVATE_AGENT {agent_id: $agent}
	f1 <- RESCIND_INVERSE_OFFER m1-O1
o1 $drain
	f1 <- INVERSE_OFFERS m1-O2 m1-S0 +nanoseconds +nanoseconds
# Nor does a wrong clock of the next master end the wait.
clock 2000000000
failover
f1 $mover
	f1 <- SUBSCRIBED
a1 $reregister(cpus:2|, tasks: [$runs(t)])
	a1 <- SlaveReregistered m1-S0
elapse 8000
	f1 <- INVERSE_OFFERS m2-O0 m1-S0 +nanoseconds +nanoseconds
# Without its scheduler, the task ends after the wait.
f1 cut
elapse 3000
elapse 3000
	a1 <- DrainSlave mark_gone=0
