# In a secure cluster tasks get a group path, pass admission, and are seen and killed by that path.
let at labels: {labels: [{key: paddock.path, value: %1}]}
let in SUBSCRIBE {framework_info: {user: root, name: %1, id: #%1, checkpoint: true, failover_timeout: 60, role: %2 %3}}
let root {name: t, task_id: #%1, agent_id: $agent, command: {value: x, user: root}, resources: [<cpus:1>]}
a1 $register(cpus:8)
	a1 <- SlaveRegistered m1-S0
as paddock:scheduler
f1 $in(ours|r)
	f1 <- SUBSCRIBED
	f1 <- OFFERS m1-O0 m1-S0 <cpus:8>
f1 $accept({type: LAUNCH, launch: {task_infos: [$task(web|<cpus:1>|, $at(/shop/web)), $task(vault|<cpus:1>|, $at(/bank/vault)), $root(backup)]}})
	f1 <- OFFERS m1-O1 m1-S0 <cpus:5>
	a1 <- RunTask @0.0.0.0:0 web m1-S0 <cpus:1> paddock.path /shop/web
	a1 <- RunTask @0.0.0.0:0 vault m1-S0 <cpus:1> paddock.path /bank/vault
	a1 <- RunTask @0.0.0.0:0 backup m1-S0 <cpus:1>
f1 SUPPRESS
f1 DECLINE {offer_ids: [$offer]}
as alice operator /shop
# DNS would take this framework's tasks for the scheduler's.
f2 $in(bank.Ours|shop)
	403 The name 'bank.Ours' gives the same names in DNS as the cluster's framework 'ours': choose another
f2 $in(a|shop)
	f2 <- SUBSCRIBED
	f2 <- OFFERS m1-O2 m1-S0 <cpus:5>
f2 $accept({type: LAUNCH, launch: {task_infos: [$task(own|<cpus:1>), $task(foreign|<cpus:1>|, $at(/bank)), $root(root)]}})
	f2 <- UPDATE foreign TASK_ERROR "Only an operator of /bank may run tasks there" m1-S0 REASON_TASK_UNAUTHORIZED
	f2 <- UPDATE root TASK_ERROR "The admission policy does not let alice run as the Unix user root in /shop. An administrator can grant "runAs" with `paddock admission set`." m1-S0 REASON_TASK_UNAUTHORIZED
	f2 <- OFFERS m1-O3 m1-S0 <cpus:4>
	a1 <- RunTask @0.0.0.0:0 own m1-S0 <cpus:1> paddock.path /shop
# Root without an image needs the host paths too.
admit {"rules": [{"users": ["alice"], "runAs": ["root"]}]}
f2 $launch($root(root))
	f2 <- UPDATE root TASK_ERROR "The admission policy does not let alice write to the host path / in /shop. An administrator can grant "hostPaths" with `paddock admission set`." m1-S0 REASON_TASK_UNAUTHORIZED
	f2 <- OFFERS m1-O4 m1-S0 <cpus:4>
admit {"rules": [{"users": ["alice"], "runAs": ["root"], "hostPaths": ["/"]}]}
f2 $launch($root(root))
	f2 <- OFFERS m1-O5 m1-S0 <cpus:3>
	a1 <- RunTask @0.0.0.0:0 root m1-S0 <cpus:1> paddock.path /shop
# Only the scheduler asks an outside service, so a user cannot launch past it.
admit {"webhook": {"url": "https://judge.example/"}}
f2 $launch($task(unasked|<cpus:1>))
	f2 <- UPDATE unasked TASK_ERROR "The admission policy asks an outside service, which only the scheduler can do: deploy this as an app or a job." m1-S0 REASON_TASK_UNAUTHORIZED
	f2 <- OFFERS m1-O6 m1-S0 <cpus:3>
sees
	ours: web=/shop/web
	a: own=/shop root=/shop
f1 kills vault
	403 Only an operator of the task's group may kill it
f1 kills backup
	403 Only an operator of the task's group may kill it
f1 kills web
	a1 <- KillTask web
as vera viewer /bank
f1 kills vault
	403 Only an operator of the task's group may kill it
# The next master knows the paths.
failover
sees
	ours: vault=/bank/vault
as paddock:dns
sees
	a: root=/shop own=/shop
	ours: web=/shop/web backup=/ vault=/bank/vault
as paddock:agent
sees
