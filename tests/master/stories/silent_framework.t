# An expired offer goes to the others first, although the silent framework has the smallest share.
set offer_timeout 3000
failover
a1 $register(cpus:1)
	a1 <- SlaveRegistered m2-S0
f1 $subscribe(a)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m2-O0 m2-S0 <cpus:1> a
f2 SUBSCRIBE {framework_info: {user: u, name: b, role: b}}
	f2 <- SUBSCRIBED
elapse 3000
	f1 <- RESCIND m2-O0
	f2 <- OFFERS m2-O1 m2-S0 <cpus:1>
f2 DECLINE {offer_ids: [$offer], filters: {refuse_seconds: 1000}}
elapse 2000
elapse 2000
	f1 <- OFFERS m2-O2 m2-S0 <cpus:1> a
# The longer it is silent, the longer it is passed over.
elapse 3000
	f1 <- RESCIND m2-O2
elapse 7000
f1 REVIVE
	f1 <- OFFERS m2-O3 m2-S0 <cpus:1> a
