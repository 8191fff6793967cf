# A volume has one task at a time: through an update, a new leader, and from one app to the next.
POST /v2/apps {"id": "old", "cmd": "one", "constraints": [["hostname", "IS", "a0"]], "container": {"volumes": [
  {"containerPath": "d", "external": {"name": "v", "size": 3, "options": {"dvdi/driver": "rclone"}}}]}} -> 201
wait 2
GET /v2/volumes -> 200 {"volumes": [{"name": "v", "driver": "rclone", "size": 3, "owner": "/old", "host": "a0",
  "state": "in use", "apps": ["/old"], "tasks": [{"id": "=T", "state": "TASK_RUNNING"}]}]}
DELETE /v2/volumes?name=v -> 409

# An unreachable task keeps the volume, however long it is away, and goes on when it returns.
lose 0
wait 5000
restart 1
wait 5
GET /v2/queue -> 200 {"queue": [{"count": 1}]}
GET /v2/apps/old -> 200 {"app": {"tasks": [{"id": "$T", "state": "TASK_UNREACHABLE"}]}}
find 0
wait 2
tasks -> [{"task_id": {"value": "$T"}}]
GET /v2/queue -> 200 {"queue": []}

# Neither a kill, an update nor the deletion of the app frees it.
lose 0
wait 2
DELETE /v2/apps/old/tasks?wipe=true -> 200
PUT /v2/apps/old {"cmd": "two", "constraints": []} -> 200 {"deploymentId": "=D"}
wait 100
GET /v2/deployments/$D -> 200 {"explanation": "~waits for the external volume 'v', which an unreachable task on a0"}
DELETE /v2/apps/old?force=true -> 200 {"deploymentId": "=D"}
POST /v2/apps {"id": "new", "cmd": "three", "container": {"volumes": [{"containerPath": "d", "external": {"name": "v"}}]}} -> 201
wait 100
restart 1
wait 100
GET /v2/deployments/$D -> 200 {"explanation": "~waits for 1 instance to stop; it has an external volume"}
GET /v2/apps/new -> 200 {"app": {"tasks": []}}
gone 0
wait 5
GET /v2/deployments -> 200 []
GET /v2/volumes -> 200 {"volumes": [{"owner": "/new", "tasks": [{"appId": "/new"}]}]}

# Sharing needs the consent of both.
POST /v2/apps {"id": "reader", "cmd": "x", "instances": 2, "container": {"volumes": [
  {"containerPath": "d", "external": {"name": "v", "shared": true}}]}} -> 201 {"deployments": [{"id": "=D"}]}
wait 5
GET /v2/deployments/$D -> 200 {"explanation": "~a task of another app uses"}
PUT /v2/apps/new {"container": {"volumes": [{"containerPath": "d", "external": {"name": "v", "shared": true}}]}} -> 200
wait 10
GET /v2/volumes -> 200 {"volumes": [{"owner": "/new", "apps": ["/new", "/reader"], "tasks": [{}, {}, {}]}]}

# The old task stops first even if the new version shares the volume, and so may ask for a rolling update.
POST /v2/apps {"id": "own", "cmd": "x", "container": {"volumes": [{"containerPath": "d", "external": {"name": "u"}}]}} -> 201
wait 5
PUT /v2/apps/own {"upgradeStrategy": {"minimumHealthCapacity": 1, "maximumOverCapacity": 1},
  "container": {"volumes": [{"containerPath": "d", "external": {"name": "u", "shared": true}}]}} -> 200
wait 10
GET /v2/deployments -> 200 []
DELETE /v2/apps/own -> 200
wait 5
DELETE /v2/volumes?name=u -> 204

# The record outlives the apps, until somebody names it.
DELETE /v2/groups?force=true -> 200
wait 5
restart 1
GET /v2/volumes -> 200 {"volumes": [{"name": "v", "state": "orphan", "apps": [], "tasks": []}]}
DELETE /v2/volumes -> 400
DELETE /v2/volumes?name=w -> 404
DELETE /v2/volumes?name=v -> 204
restart 1
GET /v2/volumes -> 200 {"volumes": []}

# Another group gets no volume of the shop: not shared, not by Docker's parameter, and not as an orphan.
as alice operator:/shop
policy {"rules": [{"volumes": ["*"]}]}
POST /v2/apps {"id": "/shop/db", "cmd": "x", "container": {"volumes": [
  {"containerPath": "d", "external": {"name": "orders", "shared": true}}]}} -> 201
wait 3
DELETE /v2/apps/shop/db -> 200
wait 3
DELETE /v2/volumes?name=orders -> 403
as bob operator:/bank
GET /v2/volumes -> 200 {"volumes": []}
POST /v2/apps {"id": "/bank/db", "cmd": "x", "container": {"volumes": [
  {"containerPath": "d", "external": {"name": "orders", "shared": true}}]}} -> 403 {"message": "~belongs to another group"}
POST /v2/apps {"id": "/bank/db", "cmd": "x", "container": {"type": "DOCKER", "docker": {"image": "a",
  "parameters": [{"key": "volume", "value": "orders:/d"}]}}} -> 403 {"message": "~belongs to another group"}
as alice operator:/shop
POST /v2/apps {"id": "/shop/next", "cmd": "x", "container": {"volumes": [
  {"containerPath": "d", "external": {"name": "orders"}}]}} -> 201
