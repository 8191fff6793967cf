# In a secure cluster a user's framework gets no volume of another principal.
let in SUBSCRIBE {framework_info: {user: u, name: n, id: #%1, role: r, capabilities: [$can(RESERVATION_REFINEMENT)]}}
let held {name: %1, type: SCALAR, scalar: #%2, reservations: [{type: DYNAMIC, role: r, principal: alice}] %3}
let data $held(disk|10|, disk: {persistence: {id: v, principal: alice}, volume: {mode: RW, container_path: d}})
a1 $register(cpus:2;disk:10)
	a1 <- SlaveRegistered m1-S0
as alice operator /r
f1 $in(a)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:2; disk:10>
f1 $accept({type: RESERVE, reserve: {resources: [$held(cpus|1), $held(disk|10)]}}, {type: CREATE, create: {volumes: [$data]}})
	a1 <- CheckpointResources <cpus(reservations: [(DYNAMIC,r,alice)]):1; disk(reservations: [(DYNAMIC,r,alice)]):10>
	a1 <- CheckpointResources <cpus(reservations: [(DYNAMIC,r,alice)]):1; disk(reservations: [(DYNAMIC,r,alice)])[v:d]:10>
	f1 <- OFFERS m1-O1 m1-S0 <cpus:1; cpus(reservations: [(DYNAMIC,r,alice)]):1; disk(reservations: [(DYNAMIC,r,alice)])[v:d]:10>
f1 TEARDOWN
	f1 <- end of stream
as bob operator /r
f2 $in(b)
	f2 <- SUBSCRIBED
	f2 <- OFFERS m1-O2 m1-S0 <cpus:1; cpus(reservations: [(DYNAMIC,r,alice)]):1; disk(reservations: [(DYNAMIC,r,alice)])[v:d]:10>
f2 $launch($task(thief|$data))
	f2 <- UPDATE thief TASK_ERROR "The volume 'v' belongs to another principal" m1-S0 REASON_TASK_INVALID
	f2 <- OFFERS m1-O3 m1-S0 <cpus:1; cpus(reservations: [(DYNAMIC,r,alice)]):1; disk(reservations: [(DYNAMIC,r,alice)])[v:d]:10>
f2 $accept({type: DESTROY, id: #destroy, destroy: {volumes: [$data]}}, {type: UNRESERVE, id: #unreserve, unreserve: {resources: [$held(cpus|1)]}})
	f2 <- UPDATE_OPERATION_STATUS destroy OPERATION_ERROR "Not authorized to DESTROY these resources"
	f2 <- UPDATE_OPERATION_STATUS unreserve OPERATION_ERROR "Not authorized to UNRESERVE these resources"
	f2 <- OFFERS m1-O4 m1-S0 <cpus:1; cpus(reservations: [(DYNAMIC,r,alice)]):1; disk(reservations: [(DYNAMIC,r,alice)])[v:d]:10>
# A reservation without labels is for the whole role.
f2 $launch($task(guest|$held(cpus|1)))
	f2 <- OFFERS m1-O5 m1-S0 <cpus:1; disk(reservations: [(DYNAMIC,r,alice)])[v:d]:10>
	a1 <- RunTask @0.0.0.0:0 guest m1-S0 <cpus(reservations: [(DYNAMIC,r,alice)]):1> paddock.path /r
f2 TEARDOWN
	f2 <- end of stream
	a1 <- ShutdownFramework
as alice operator /r
f3 $in(c)
	f3 <- SUBSCRIBED
	f3 <- OFFERS m1-O6 m1-S0 <cpus:1; disk(reservations: [(DYNAMIC,r,alice)])[v:d]:10; cpus(reservations: [(DYNAMIC,r,alice)]):1>
f3 $launch($task(owner|$data))
	f3 <- OFFERS m1-O7 m1-S0 <cpus:1; cpus(reservations: [(DYNAMIC,r,alice)]):1>
	a1 <- RunTask @0.0.0.0:0 owner m1-S0 <disk(reservations: [(DYNAMIC,r,alice)])[v:d]:10> paddock.path /r
