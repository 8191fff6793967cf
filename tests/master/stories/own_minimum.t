# Example E13: a framework wants at least two cpus.
f1 SUBSCRIBE {framework_info: {user: u, name: n, role: a, offer_filters: {a: {min_allocatable_resources: {quantities: [{quantities: {cpus: #2}}]}}}}}
	f1 <- SUBSCRIBED
a1 $register(cpus:1;mem:64)
	a1 <- SlaveRegistered m1-S0
a2 $register(cpus:2;mem:64)
	a2 <- SlaveRegistered m1-S1
	f1 <- OFFERS m1-O0 m1-S1 <cpus:2; mem:64>
