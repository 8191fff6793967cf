# A drain with a wait gives the run of a job that time to finish.
a1 $register(cpus:2)
	a1 <- SlaveRegistered m1-S0
f1 SUBSCRIBE {framework_info: {user: u, name: n, id: $fw, checkpoint: true, role: r, labels: {labels: [{key: paddock.finishes_tasks}]}}}
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:2>
f1 $launch($task(t|<cpus:2>))
	a1 <- RunTask @0.0.0.0:0 t m1-S0 <cpus:2>
o1 DRAIN_AGENT {agent_id: $agent, paddock_wait: {nanoseconds: 5000000000}}
# A wall clock that jumps does not shorten the wait.
clock 2000000000
elapse 3000
elapse 3000
	a1 <- DrainSlave mark_gone=0
