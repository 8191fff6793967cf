PUT /v2/apps/e {"cmd": "serve", "everyMachine": true, "constraints": [["rack", "UNIQUE"]]} -> 422
lose 2
document /slaves?paddock=machines {"slaves": [{"id": "a0", "active": true, "attributes": {"rack": "r0"}},
  {"id": "a1", "active": true, "attributes": {"rack": "r1"}}]}
PUT /v2/apps/e {"cmd": "serve", "everyMachine": true, "constraints": [["rack", "IS", "r0"]]} -> 201 {"version": "=V"}
wait 3
GET /v2/apps/e -> 200 {"app": {"instances": 1, "tasks": [{"slaveId": "a0"}], "deployments": []}}

# A machine that joins gets an instance without a new version.
find 2
document /slaves?paddock=machines {"slaves": [{"id": "a0", "active": true, "attributes": {"rack": "r0"}},
  {"id": "a2", "active": true, "attributes": {"rack": "r0"}}]}
wait 10
PUT /v2/apps/e {"instances": 2} -> 200
wait 1
GET /v2/apps/e -> 200 {"app": {"version": "$V", "instances": 2, "tasks": [{"slaveId": "a0"}, {"slaveId": "a2"}]}}
POST /v2/apps/e/restart -> 200
wait 20
GET /v2/apps/e -> 200 {"app": {"tasksRunning": 2, "deployments": []}}

# New leaders who know no agents yet stop nothing.
document /slaves?paddock=machines {"slaves": []}
restart 1
wait 20
tasks -> [{}, {}]

# An update ends although a machine is lost meanwhile.
document /slaves?paddock=machines {"slaves": [{"id": "a0", "active": true, "attributes": {"rack": "r0"}}]}
wait 6
lose 2
POST /v2/apps/e/restart -> 200
wait 30
GET /v2/apps/e -> 200 {"app": {"instances": 1, "tasksRunning": 1, "deployments": []}}
