# After a failed unmount, only the same agent gets the volume, also under a new leader.
POST /v2/apps {"id": "db", "cmd": "x", "constraints": [["hostname", "IS", "a0"]], "container": {"volumes": [
  {"containerPath": "d", "external": {"name": "v"}}]}} -> 201
wait 2
GET /v2/apps/db -> 200 {"app": {"tasks": [{"id": "=T"}]}}
POST /v2/volumes/release?name=v -> 404
mesos {"type": "UPDATE", "update": {"status": {"task_id": {"value": "$T"}, "state": "TASK_KILLED",
  "message": "Killed. The external volume 'v' was not unmounted: target is busy"}}}
restart 1
wait 10
GET /v2/apps/db -> 200 {"app": {"tasks": [{"host": "a0", "state": "TASK_RUNNING"}]}}
GET /v2/verdicts -> 200 {"verdicts": [{"word": "volume stuck", "text": "~target is busy"}]}
PUT /v2/apps/db {"constraints": [["hostname", "IS", "a1"]]} -> 200 {"deploymentId": "=D"}
wait 100
GET /v2/apps/db -> 200 {"app": {"tasks": []}}
GET /v2/deployments/$D -> 200 {"explanation": "~may still be mounted on a0"}
POST /v2/volumes/release?name=v -> 204
wait 10
GET /v2/apps/db -> 200 {"app": {"tasks": [{"host": "a1"}]}}

# The task of an agent that the master has forgotten may still run.
PUT /v2/apps/db {"constraints": []} -> 200
wait 10
GET /v2/apps/db -> 200 {"app": {"tasks": [{"id": "=T"}]}}
mesos {"type": "UPDATE", "update": {"status": {"task_id": {"value": "$T"}, "state": "TASK_UNKNOWN"}}}
restart 1
wait 100
GET /v2/apps/db -> 200 {"app": {"tasks": []}}
POST /v2/volumes/release?name=v -> 204
wait 10
GET /v2/apps/db -> 200 {"app": {"tasksRunning": 1}}
