# A group's framework that asks for the role * runs in the group's role, and may go on calling it *.
let cpus {name: cpus, type: SCALAR, scalar: #%1, allocation_info: {role: %2}}
let idle {framework_info: $info(*), suppressed_roles: [*]}
o1 UPDATE_QUOTA {quota_configs: [{role: shop, limits: {cpus: #3}}]}
as alice operator /shop
f1 $subscribe(*)
	f1 <- SUBSCRIBED
f1 UPDATE_FRAMEWORK $idle
a1 $register(cpus:8)
	a1 <- SlaveRegistered m1-S0
# Its offers name the role that it asked for, and stay within the group's quota.
f1 REVIVE {roles: [*]}
	f1 <- OFFERS m1-O0 m1-S0 <cpus:3> *
f1 $launch($task(t1|$cpus(1|*)), $task(t2|$cpus(1|shop)), $task(t3|$cpus(1|bank)))
	f1 <- UPDATE t3 TASK_ERROR "Resources are allocated to role 'bank', but the offer to 'shop'" m1-S0 REASON_TASK_INVALID
	f1 <- OFFERS m1-O1 m1-S0 <cpus:1> *
	a1 <- RunTask @0.0.0.0:0 t1 m1-S0 <cpus:1> paddock.path /shop
	a1 <- RunTask @0.0.0.0:0 t2 m1-S0 <cpus:1> paddock.path /shop
f1 SUPPRESS {roles: [*]}
f1 DECLINE {offer_ids: [$offer], filters: {refuse_seconds: 0}}
elapse 2000
f1 $wants({resources: [$cpus(1|*)]})
evictions
	{"counts":{"priority":0,"memory":0},"evictions":[],"places":[],"requests":[{"framework_id":"fw","role":"shop","priority":0,"resources":"cpus:1","count":1,"message":"no priority is set, so nothing is evicted"}]}
# The next master takes the same subscription, and still counts both tasks for the group.
failover
f1 SUBSCRIBE $idle
	f1 <- SUBSCRIBED
a1 $reregister(cpus:8|, tasks: [$runs(t1), $runs(t2)])
	a1 <- SlaveReregistered m1-S0
f1 REVIVE {roles: [*]}
	f1 <- OFFERS m2-O0 m1-S0 <cpus:1> *
# An offer does not outlive the name under which it was made.
f1 UPDATE_FRAMEWORK {framework_info: $info(shop)}
	f1 <- RESCIND m2-O0
	a1 <- UpdateFramework @0.0.0.0:0
	f1 <- OFFERS m2-O1 m1-S0 <cpus:1> shop
f1 UPDATE_FRAMEWORK {framework_info: $info(shop), suppressed_roles: [*]}
	400 FrameworkInfo update is not valid: Suppressed role '*' is not contained in the list of roles
f1 UPDATE_FRAMEWORK {framework_info: $info(*, shop)}
	400 FrameworkInfo update is not valid: The role '*' stands for the group's role 'shop': name only one of the two
# Constraints and minimums for * hold for the group's role, and roles below it keep their names.
f1 UPDATE_FRAMEWORK {framework_info: $info(*), offer_constraints: {role_constraints: {*: {groups: [{attribute_constraints: [{selector: {attribute_name: rack}, predicate: {exists: {}}}]}]}}}}
	f1 <- RESCIND m2-O1
	a1 <- UpdateFramework @0.0.0.0:0
f1 UPDATE_FRAMEWORK {framework_info: {user: u, name: n, id: $fw, checkpoint: true, roles: [*], capabilities: [$can(MULTI_ROLE)], offer_filters: {*: {min_allocatable_resources: {quantities: [{quantities: {cpus: #100}}]}}}}}
	a1 <- UpdateFramework @0.0.0.0:0
f1 UPDATE_FRAMEWORK {framework_info: $info(shop/ci, *), suppressed_roles: [*]}
	a1 <- UpdateFramework @0.0.0.0:0
	f1 <- OFFERS m2-O2 m1-S0 <cpus:1> shop/ci
f1 TEARDOWN
	f1 <- end of stream
	a1 <- ShutdownFramework
# A framework without MULTI_ROLE has the role * unless it names another.
let old {framework_info: {user: u, name: n, id: #old, failover_timeout: 60}, suppressed_roles: [*]}
f2 SUBSCRIBE $old
	f2 <- SUBSCRIBED
failover
f2 SUBSCRIBE $old
	f2 <- SUBSCRIBED
a2 $register(cpus:8)
	a2 <- SlaveRegistered m3-S0
f2 REVIVE {roles: [*]}
	f2 <- OFFERS m3-O0 m3-S0 <cpus:3>
