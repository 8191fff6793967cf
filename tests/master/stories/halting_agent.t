# An agent whose machine shuts down is not offered until it registers again.
a1 $register(cpus:2)
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(r)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:2> r
a2 DrainSlave {config: {}}
f1 $launch($task(t|<cpus:1>))
	f1 <- OFFERS m1-O1 m1-S0 <cpus:1> r
	a1 <- RunTask @0.0.0.0:0 t m1-S0 <cpus:1>
a1 DrainSlave {config: {}}
	f1 <- RESCIND m1-O1
a1 $update(t|KILLED|A)
	f1 <- UPDATE t TASK_KILLED m1-S0 +uuid
f1 $ack(t|A)
	a1 <- StatusUpdateAcknowledgement m1-S0 t +uuid
a1 $reregister(cpus:2|)
	a1 <- SlaveReregistered m1-S0
	f1 <- OFFERS m1-O2 m1-S0 <cpus:2> r
