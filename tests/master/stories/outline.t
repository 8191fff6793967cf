# The outline filters tasks without decoding them, and folds the failures of one name into one verdict.
a1 $register(cpus:4)
	a1 <- SlaveRegistered m1-S0
f1 $subscribe(r)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:4> r
f1 $launch($task(mail_outbox.instance-1._app.1|<cpus:1>), $task(mail_outbox.instance-2._app.1|<cpus:1>), $task(t|<cpus:1>))
	f1 <- OFFERS m1-O1 m1-S0 <cpus:1> r
	a1 <- RunTask @0.0.0.0:0 mail_outbox.instance-1._app.1 m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 mail_outbox.instance-2._app.1 m1-S0 <cpus:1>
	a1 <- RunTask @0.0.0.0:0 t m1-S0 <cpus:1>
a1 $update(mail_outbox.instance-1._app.1|FAILED|A)
	f1 <- UPDATE mail_outbox.instance-1._app.1 TASK_FAILED m1-S0 +uuid
	f1 <- OFFERS m1-O2 m1-S0 <cpus:1> r
a1 $update(mail_outbox.instance-2._app.1|FAILED|B)
	f1 <- UPDATE mail_outbox.instance-2._app.1 TASK_FAILED m1-S0 +uuid
	f1 <- OFFERS m1-O3 m1-S0 <cpus:1> r
a1 $update(t|RUNNING|C)
	f1 <- UPDATE t TASK_RUNNING m1-S0 +uuid
outline /Mail/outbox -2._app
	mail_outbox.instance-1._app.1 failed on h
	bad mail/outbox: 2 failures in the last hour.
outline -state:failed
	t running on h
	bad mail/outbox: 2 failures in the last hour.
