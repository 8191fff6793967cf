# A v0 driver, without checkpoints.
let fw #m1-0000
a1 $register(cpus:1)
	a1 <- SlaveRegistered m1-S0
d2 RegisterFramework {framework: {user: u, name: n}}
	d2 <- FrameworkRegistered
	d2 <- ResourceOffers m1-O0 m1-S0 <cpus:1>
d2 RegisterFramework {framework: {user: u, name: n}}
	d2 <- FrameworkRegistered
d2 Call {type: DECLINE, framework_id: $fw, decline: {offer_ids: [#m1-O0]}}
d2 ReviveOffers {framework_id: $fw}
	d2 <- ResourceOffers m1-O1 m1-S0 <cpus:1>
d2 LaunchTasks {framework_id: $fw, offer_ids: [#m1-O1], filters: {}, tasks: [$task(t|<cpus:1>)]}
	a1 <- RunTask d2@10.0.0.2:5051 t m1-S0 <cpus:1>
a1 $update(t|RUNNING|A)
	d2 <- StatusUpdate m1-S0 t TASK_RUNNING m1-S0 +uuid +uuid a1@10.0.0.1:5051
d2 StatusUpdateAcknowledgement {framework_id: $fw, slave_id: $agent, task_id: #t, uuid: $uuid(A)}
	a1 <- StatusUpdateAcknowledgement m1-S0 t +uuid
d3 KillTask {framework_id: $fw, task_id: #t}
d3 ReregisterFramework {framework: {user: u, name: n, id: $fw}, failover: false}
	d3 <- FrameworkError "Framework failed over"
d3 ReregisterFramework {framework: {user: u, name: n, id: $fw}, failover: true}
	d2 <- FrameworkError "Framework failed over"
	a1 <- UpdateFramework d3@10.0.0.3:5051
	d3 <- FrameworkRegistered
d3 KillTask {framework_id: $fw, task_id: #t}
	a1 <- KillTask t
a1 cut
	d3 <- StatusUpdate m1-S0 t TASK_LOST "Agent h disconnected" m1-S0 REASON_AGENT_DISCONNECTED @0.0.0.0:0
a1 $register(cpus:1)
	d3 <- LostSlave m1-S0
	a1 <- SlaveRegistered m1-S1
	d3 <- ResourceOffers m1-O2 m1-S1 <cpus:1>
d3 DeactivateFramework {framework_id: $fw}
	d3 <- RescindResourceOffer m1-O2
