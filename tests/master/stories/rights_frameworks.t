# In a secure cluster a user's framework stays in its group and its role, and with its user.
let at labels: {labels: [{key: paddock.path, value: %1}]}
let in SUBSCRIBE {framework_info: {user: u, name: n, id: #%1, failover_timeout: 60, role: %2 %3}}
as vera viewer /
f1 $in(a|shop)
	403 The framework's role must be the name of a top-level group where its user is an operator, such as 'shop' for /shop
as alice operator /shop
f1 $in(a|bank)
	403 The framework's role must be the name of a top-level group where its user is an operator, such as 'shop' for /shop
f1 $in(a|shop|, $at(/bank))
	403 Only an operator of /bank may run tasks there
f1 $in(a|shop|, $at(/shop/../bank))
	403 The label paddock.path must be a group path such as /shop/web, not '/shop/../bank'
f1 $in(a|bank|, $at(/shop))
	403 A framework of /shop may use only the role 'shop' and those below it, not 'bank'
f1 SUBSCRIBE {framework_info: {user: u, name: Leader, role: shop}}
	403 In DNS, the name 'Leader' stands for the cluster's machines: choose another
f1 SUBSCRIBE {framework_info: {user: u, name: master0, role: shop}}
	403 In DNS, the name 'master0' stands for the cluster's machines: choose another
# The role * becomes the group's.
a1 $register(cpus:1)
	a1 <- SlaveRegistered m1-S0
f1 $in(a|*)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:1>
# An operator of two groups must choose one, and cannot move the framework later.
as alice operator /shop operator /bank
f2 $in(b|*)
	403 The framework's role must be the name of a top-level group where its user is an operator, such as 'shop' for /shop
f2 $in(a|bank|, $at(/bank))
	403 Changing a framework's group path is not allowed
# Another operator of the group can neither take the framework over, nor drive it, nor tear it down.
as bob operator /shop
f2 $in(a|shop)
	403 Only the framework's own user may do this, as an operator of its group
f1 TEARDOWN
	403 Only the framework's own user may do this, as an operator of its group
o1 TEARDOWN {framework_id: #a}
	403 Not authorized to tear this framework down
as olga operator /
o1 TEARDOWN {framework_id: #a}
	403 Not authorized to tear this framework down
o1 DEACTIVATE_AGENT {agent_id: $agent}
	403 Only an admin of the cluster may do this (deactivate_agent)
# Its own user needs the right for every call.
as alice viewer /shop
f1 SUPPRESS
	403 Only the framework's own user may do this, as an operator of its group
as alice operator /shop
o1 TEARDOWN {framework_id: #a}
	f1 <- end of stream
