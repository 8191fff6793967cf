PUT /v2/apps/n {"cmd": "serve", "numbered": true, "upgradeStrategy": {"maximumOverCapacity": 1}} -> 422

# A replacement gets the number and the name of the instance that it replaces.
PUT /v2/apps/g/n {"cmd": "serve", "cpus": 0.1, "numbered": true, "instances": 3} -> 201
wait 3
tasks -> [{"labels": {"labels": [{"key": "paddock.number", "value": "0"}]}}, {}, {}]
GET /v2/apps/g/n -> 200 {"app": {"tasks": [{"number": 0}, {"number": 1, "id": "=T"}, {"number": 2}]}}
DELETE /v2/apps/g/n/tasks/$T -> 200
wait 5
GET /v2/network -> 200 {"instances": [{"name": "n-0.g.paddock.internal"}, {}, {"name": "n-1.g.paddock.internal"}]}

# The highest numbers go first, also under a new leader and after an update.
restart 1
POST /v2/apps/g/n/restart -> 200
wait 20
PUT /v2/apps/g/n {"instances": 1} -> 200
wait 5
tasks -> [{"command": {"environment": {"variables": [{"name": "PADDOCK_INSTANCE", "value": "0"}, "..."]}}}]

# An unreachable instance loses its number, and ends when it returns.
PUT /v2/apps/g/n {"constraints": [["rack", "IS", "r0"]], "instances": 2,
  "unreachableStrategy": {"inactiveAfterSeconds": 1, "expungeAfterSeconds": 600}} -> 200
wait 20
lose 0
wait 20
find 0
wait 40
GET /v2/apps/g/n -> 200 {"app": {"tasks": [{"slaveId": "a2"}, {"slaveId": "a2"}]}}
DELETE /v2/apps/g/n -> 200

# A number stays with its volume.
PUT /v2/apps/db {"cmd": "serve", "cpus": 0.1, "numbered": true, "instances": 3,
  "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}} -> 201
wait 10
PUT /v2/apps/db {"instances": 0} -> 200
wait 10
PUT /v2/apps/db {"instances": 1} -> 200
wait 10
GET /v2/volumes -> 200 {"persistent": [{"number": 0, "state": "in use"}, {"number": 1}, {"number": 2}]}
tasks -> [{"command": {"environment": {"variables": [{"name": "PADDOCK_INSTANCE", "value": "0"}, "..."]}}}]
