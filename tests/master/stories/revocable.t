# Example E15: revocable resources.
let spare {name: cpus, type: SCALAR, scalar: #%1, revocable: {}}
f1 $subscribe(a|, $can(REVOCABLE_RESOURCES))
	f1 <- SUBSCRIBED
a1 $register(cpus:1;mem:256)
	a1 <- SlaveRegistered m1-S0
	f1 <- OFFERS m1-O0 m1-S0 <cpus:1; mem:256> a
f2 SUBSCRIBE {framework_info: {user: u, name: n, role: b}}
	f2 <- SUBSCRIBED
a1 UpdateSlave {slave_id: $agent, oversubscribed_resources: [$spare(2)]}
	f1 <- OFFERS m1-O1 m1-S0 <cpus{REV}:2> a
f2 TEARDOWN
	f2 <- end of stream
f1 DECLINE {offer_ids: [#m1-O0, #m1-O1], filters: {refuse_seconds: 0}}
elapse 1000
	f1 <- OFFERS m1-O2 m1-S0 <cpus:1; mem:256; cpus{REV}:2> a
f1 $launch($task(t|$spare(1), <mem:32>), $task(mixed|$spare(1), <cpus:1>))
	f1 <- UPDATE mixed TASK_ERROR "Cannot use both revocable and non-revocable 'cpus' at the same time" m1-S0 REASON_TASK_INVALID
	f1 <- OFFERS m1-O3 m1-S0 <cpus:1; mem:224; cpus{REV}:1> a
	a1 <- RunTask @0.0.0.0:0 t m1-S0 <cpus{REV}:1; mem:32>
# The estimate falls below what is in use.
a1 UpdateSlave {slave_id: $agent}
	f1 <- RESCIND m1-O3
	f1 <- OFFERS m1-O4 m1-S0 <cpus:1; mem:224> a
# An offer without revocable resources outlives a falling estimate.
a1 UpdateSlave {slave_id: $agent, oversubscribed_resources: [$spare(3)]}
	f1 <- OFFERS m1-O5 m1-S0 <cpus{REV}:2> a
a1 UpdateSlave {slave_id: $agent, oversubscribed_resources: [$spare(0.5)]}
	f1 <- RESCIND m1-O5
# What the task leaves behind is offered only up to the estimate.
a1 $update(t|FINISHED|A)
	f1 <- UPDATE t TASK_FINISHED m1-S0 +uuid
	f1 <- OFFERS m1-O6 m1-S0 <mem:32; cpus{REV}:0.5> a
