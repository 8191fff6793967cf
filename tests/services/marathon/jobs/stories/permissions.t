# The job bank.backup belongs to the group /bank, and its task says so.
as root admin:/
restart 0
POST /v1/jobs {"id": "bank.backup", "run": {"cmd": "serve", "cpus": 1, "mem": 32, "disk": 0}} -> 201
POST /v1/jobs {"id": "shop.clean", "run": {"cmd": "serve", "user": "root", "cpus": 1, "mem": 32, "disk": 0}} -> 201
POST /v1/scheduler/iso8601 {"name": "bank.report", "command": "x", "schedule": "R/2100-01-01T00:00:00Z/P1D"} -> 204
POST /v1/scheduler/iso8601 {"name": "shop.root", "command": "x", "runAsUser": "root", "schedule": "R/2100-01-01T00:00:00Z/P1D"} -> 204
POST /v1/scheduler/dependency {"name": "bank.child", "command": "x", "parents": ["shop.root"]} -> 204
POST /v1/jobs/bank.backup/runs -> 201 {"id": "=R"}
wait 2
tasks -> [{"labels": {"labels": [{"key": "paddock.path", "value": "/bank/backup"}]}}]

# An operator of another group sees nothing of it, and changes nothing.
as alice operator:/shop
GET /v1/jobs -> 200 [{"id": "shop.clean"}]
GET /v1/jobs/bank.backup -> 404 {"message": "Job 'bank.backup' not found"}
GET /v1/jobs/bank.backup/runs/$R -> 404
GET /v1/scheduler/jobs -> 200 [{"name": "shop.root"}]
GET /v1/scheduler/jobs/search?any=bank -> 200 []
GET /v1/scheduler/jobs/summary -> 200 {"jobs": [{"name": "shop.root"}]}
GET /v1/scheduler/stats/median -> 200 [{"jobNameLabel": "shop.root"}]
GET /v1/scheduler/graph/csv -> 200 "node,shop.root,fresh,idle\n"
GET /v1/scheduler/job/stat/bank.report -> 400
POST /v1/jobs {"id": "bank.backup"} -> 403
POST /v1/jobs/bank.backup/runs/$R/actions/stop -> 403
DELETE /v1/jobs/bank.none -> 403
PUT /v0/scheduled-jobs/bank.backup {} -> 403
PUT /v1/scheduler/job/bank.report -> 403
PUT /v1/scheduler/iso8601 {"name": "bank.report", "command": "mine"} -> 403
POST /v1/scheduler/dependency {"name": "shop.child", "command": "x", "parents": ["bank.report"]} -> 403
POST /v1/jobs {"id": "shop.child", "dependencies": [{"id": "bank.backup"}], "run": {"cmd": "x", "cpus": 1, "mem": 32, "disk": 0}} -> 403
DELETE /v1/scheduler/job/shop.root -> 403 {"message": "~another group"}

# Admission holds for both APIs. An admin's root job may be started and rescheduled, but not given other words.
POST /v1/jobs {"id": "shop.a", "run": {"cmd": "x", "cpus": 1, "mem": 32, "disk": 0}} -> 201
PUT /v1/jobs/shop.a {"run": {"cpus": 1, "mem": 32, "disk": 0, "docker": {"image": "i", "privileged": true}}} -> 403
PUT /v1/jobs/shop.a {"run": {"cmd": "x", "cpus": 1, "mem": 32, "disk": 0, "secrets": {"s": {"source": "bank/key"}}}} -> 403
PUT /v1/jobs/shop.a {"labels": {"paddock.path": "/bank"}, "run": {"cmd": "x", "cpus": 1, "mem": 32, "disk": 0}} -> 422
POST /v1/scheduler/iso8601 {"name": "shop.b", "container": {"image": "i", "parameters": [{"key": "pid", "value": "host"}]}} -> 403
PUT /v1/jobs/shop.clean {"run": {"cmd": "mine", "user": "root", "cpus": 1, "mem": 32, "disk": 0}} -> 403
POST /v1/jobs/shop.clean/schedules {"id": "night", "cron": "0 3 * * *"} -> 201
PUT /v1/scheduler/iso8601 {"name": "shop.root", "command": "x", "runAsUser": "root", "schedule": "R/2101-01-01T00:00:00Z/P1D"} -> 204
PUT /v1/scheduler/job/shop.root?arguments=mine -> 403 {"message": "~root"}
PUT /v1/scheduler/job/shop.root -> 204
policy {"webhook": {"url": "https://admission.example"}}
events
POST /v1/scheduler/iso8601 {"name": "shop.b", "container": {"image": "bad"}} -> 403
events -> [{"asked": [{"kind": "job", "id": "shop.b", "path": "/shop/b", "images": ["bad"]}]}]
GET /v1/scheduler/job/shop.b -> 400

# Output is a log, which a viewer does not read.
as bob operator:/bank
POST /v1/jobs/bank.backup/runs/$R/actions/stop -> 200
wait 3
GET /v1/jobs/bank.backup/runs/$R/output -> 200
as victor viewer:/
GET /v1/jobs/bank.backup/runs/$R/output -> 403
