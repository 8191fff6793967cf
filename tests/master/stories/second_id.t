# A new agent repeats its request after a failed link, and keeps the first id. The second one leaves no trace.
a1 $register(cpus:1)
	a1 <- SlaveRegistered m1-S0
a1 cut
a1 $register(cpus:1)
	a1 <- SlaveRegistered m1-S1
a1 $reregister(cpus:1|)
	a1 <- SlaveReregistered m1-S0
o1 MARK_AGENT_GONE {agent_id: #m1-S1}
	404 Agent 'm1-S1' not found
