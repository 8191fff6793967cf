PUT /v2/apps/n {"cmd": "serve", "stopBudget": true} -> 422
PUT /v2/apps/n {"cmd": "serve", "beforeRemoval": "leave"} -> 422
PUT /v2/apps/n {"cmd": "serve", "readinessChecks": [{"protocol": "COMMAND"}]} -> 422
PUT /v2/apps/n {"cmd": "serve", "check": {"tcp": {}}, "readinessChecks": [{"protocol": "COMMAND", "command": {"value": "x"}}]} -> 422

PUT /v2/apps/g/db {"cmd": "serve", "cpus": 0.1, "numbered": true, "instances": 4, "beforeRemoval": "leave",
  "labels": {"DCOS_PACKAGE_OPTIONS": "4"}, "constraints": [["hostname", "UNIQUE"]],
  "readinessChecks": [{"protocol": "COMMAND", "command": {"value": "ready"}}],
  "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}} -> 201
wait 10
GET /v2/deployments -> 200 []
GET /v2/apps/g/db -> 200 {"app": {"tasks": [{"id": "=A"}, {"id": "=B"}, {"id": "=C"}, {"id": "=D"}]}}
POST /v2/apps/g/db::proceed -> 409

# A package's new size restarts nobody. The volume of a member whose command has succeeded is set aside.
PUT /v2/apps/g/db {"instances": 3, "labels": {"DCOS_PACKAGE_OPTIONS": "3"}} -> 200
wait 10
GET /v2/deployments -> 200 []
tasks -> [{"task_id": {"value": "$A"}}, {"task_id": {"value": "$B"}}, {"task_id": {"value": "$C"}}]
GET /v2/volumes -> 200 {"persistent": [{"state": "in use"}, {}, {}, {"number": 3, "state": "set aside"}]}
PUT /v2/apps/g/db {"instances": 4} -> 200
wait 10
GET /v2/volumes -> 200 {"persistent": [{}, {}, {}, {"state": "set aside"}, {"number": 3, "state": "in use"}]}
tasks -> [{}, {}, {}, {"command": {"environment": {"variables": [{"name": "PADDOCK_REPLACEMENT", "value": "false"}, "..."]}}}]

# A broken version takes one member, and the rollback replaces that member at once.
PUT /v2/apps/g/db {"cmd": "unready"} -> 200 {"deploymentId": "=U"}
wait 30
GET /v2/deployments/$U -> 200 {"explanation": "~0 of 4 instances healthy and ready in the new version, and 3 in the old; the update of member 2 waits for member 3, which has yet to pass its checks on a"}
GET /v2/deployments/$U -> 200 {"explanation": "~COMMAND readiness check (it exited with status 1)"}
POST /v2/apps/g/db::proceed -> 200 {"number": 2}
wait 30
GET /v2/deployments/$U -> 200 {"explanation": "~and 2 in the old; the update of member 1 waits"}
DELETE /v2/deployments/$U -> 200
wait 10
GET /v2/deployments -> 200 []
tasks -> [{"task_id": {"value": "$A"}}, {"task_id": {"value": "$B"}}, {}, {}]

# So does the earlier definition, as a package's rollback sends it.
PUT /v2/apps/g/db {"cmd": "unready"} -> 200
wait 10
PUT /v2/apps/g/db?force=true {"cmd": "serve"} -> 200
wait 10
GET /v2/deployments -> 200 []
tasks -> [{"task_id": {"value": "$A"}}, {"task_id": {"value": "$B"}}, {}, {}]

# A command that fails keeps the member, also under a new leader, until a person overrides it.
PUT /v2/apps/g/db {"beforeRemoval": "fail"} -> 200
wait 30
PUT /v2/apps/g/db {"instances": 3} -> 200 {"deploymentId": "=S"}
wait 5
restart 1
wait 30
GET /v2/deployments/$S -> 200 {"explanation": "~the removal of member 3 waits for its beforeRemoval command, which last exited with status 1"}
tasks -> [{}, {}, {}, {}]
DELETE /v2/deployments/$S?force=true -> 202
wait 1
GET /v2/verdicts -> 200 {"verdicts": [{"text": "~It still has 4 members: the removal of member 3 waits"}]}
POST /v2/apps/g/db::proceed -> 200 {"number": 3}
wait 5
GET /v2/deployments -> 200 []
tasks -> [{}, {}, {}]

# A member that is not ready is reported, also without a deployment.
PUT /v2/apps/g/db {"cmd": "unready"} -> 200 {"deploymentId": "=V"}
wait 5
DELETE /v2/deployments/$V?force=true -> 202
wait 60
GET /v2/verdicts -> 200 {"verdicts": [{"text": "~has not passed its readiness check in"}]}

# Scaling to 0 runs no command.
PUT /v2/apps/g/db {"instances": 0} -> 200
wait 2
tasks -> []
GET /v2/network -> 200 {"instances": []}
