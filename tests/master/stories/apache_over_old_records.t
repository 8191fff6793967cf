# The copy wins over the records of an earlier term, and is applied only once.
let in {info: {id: #%1, hostname: h, resources: [<cpus:1>]}}
let out {id: #%1, timestamp: {nanoseconds: 1000000}}
let leader master: {info: {id: %1, ip: 1, port: 1}}
a1 $register(cpus:1)
	a1 <- SlaveRegistered m1-S0
a2 $register(cpus:1)
	a2 <- SlaveRegistered m1-S1
a3 $register(cpus:1)
	a3 <- SlaveRegistered m1-S2
o1 DEACTIVATE_AGENT {agent_id: #m1-S2}
o1 MARK_AGENT_GONE {agent_id: #m1-S1}
	a2 <- Shutdown "Agent has been marked gone"
f1 $subscribe(r)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:1> r
f1 $launch($task(t|<cpus:1>))
	a1 <- RunTask @0.0.0.0:0 t m1-S0 <cpus:1>
failover apache {$leader(one), slaves: {slaves: [$in(m1-S1), $in(m1-S2)]}, gone: {slaves: [$out(m1-S0)]}}
status
	o1 <- active=0 unknown(1)@0.0.0.0:0 <cpus:1> deactivated=0
	o1 <- active=0 a3@10.0.0.3:5051 <cpus:1> deactivated=0
	o1 <- active=0 a1@10.0.0.1:5051 <cpus:1> deactivated=0
	stored: m/schedule a/m1-S0 a/m1-S2 a/m1-S1 f/fw
o1 DEACTIVATE_AGENT {agent_id: #m1-S1}
failover apache {$leader(one), slaves: {slaves: [$in(m1-S1)]}}
	the copy is stored already
o1 REACTIVATE_AGENT {agent_id: #m1-S1}
# Each part that cannot be taken over is named.
failover apache {$leader(two), slaves: {slaves: [$in(a/b)]}, weights: [{info: {role: r, weight: 0}}], minimum_capabilities: [{capability: QUOTA_V2}, {capability: LATER}], machines: {machines: [{info: {id: {hostname: h}, mode: DOWN}}]}, resource_provider_registry: {resource_providers: [{id: #p}]}}
	The registry needs a master with the capability LATER, which Paddock does not have.
	The registry lists resource providers, which Paddock does not support. Remove them before the move.
	This master refuses the agent id 'a/b': ID contains invalid characters: slashes or control characters
	This master refuses a weight: Failed to validate update weights request JSON for role 'r': Invalid weight '0': Weights must be positive
	This master refuses the maintenance schedule: Machine '{"hostname":"h"}' is not part of a maintenance schedule
