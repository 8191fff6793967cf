# Defaults, statuses, partial updates, versions and kills.
POST /v2/apps {"id": "shop/web", "cmd": "serve", "labels": {"tier": "front"}, "user": null, "uris": []}
  -> 201 {"id": "/shop/web", "instances": 1, "cpus": 1, "mem": 128, "backoffFactor": 1.15, "role": "*", "tasks": [],
          "networks": [{"mode": "host"}], "portDefinitions": [{"port": 10000}], "rollout": null,
          "version": "=V", "deployments": [{"id": "=D"}]}
POST /v2/apps {"id": "/shop/web", "cmd": "serve"} -> 409
PUT /v2/apps/shop/web {"instances": 2} -> 409 {"deployments": [{"id": "$D"}]}
GET /v2/deployments -> 200 [{"currentStep": 2, "explanation": null, "affectedApps": ["/shop/web"], "steps": [
  {"actions": [{"action": "StartApplication"}]}, {"actions": [{"action": "ScaleApplication"}]}]}]
wait 1
events -> [{"api_post_event": {"appDefinition": {"id": "/shop/web"}}},
  {"status_update_event": {"taskStatus": "TASK_RUNNING"}}, {"deployment_success": {"id": "$D"}}, "..."]
tasks -> [{"name": "web.shop", "task_id": {"value": "=T"}}]

# The same file again changes nothing.
PUT /v2/apps//shop/web?partialUpdate=False {"cmd": "serve", "labels": {"tier": "front"}} -> 200
GET /v2/apps/shop/web/versions -> 200 {"versions": ["$V"]}
PATCH /v2/apps/shop/web {"instances": 3} -> 200
wait 1
restart 0
GET /v2/apps/?label=tier==front&cmd=SER&embed=apps.taskStats -> 200 {"apps": [{"tasksRunning": 3, "tasks": null,
  "versionInfo": {"lastConfigChangeAt": "$V"},
  "taskStats": {"startedAfterLastScaling": {"stats": {"counts": {"running": 2}}}}}]}
GET /v2/apps?id=other -> 200 {"apps": []}
PUT /v2/apps/shop/web {"version": "$V"} -> 200
wait 1
GET /v2/tasks?status=running -> 200 {"tasks": [{"id": "$T", "servicePorts": [10000]}]}
DELETE /v2/apps/shop/web/tasks/$T?scale=true&wipe=true -> 400
DELETE /v2/apps/shop/web/tasks/$T -> 200 {"task": {"id": "$T"}}
wait 2
DELETE /v2/apps/shop/web/tasks/$T -> 404
POST /v2/apps/shop/web/restart -> 200 {"version": "=V"}
wait 2
GET /v2/apps/shop/web/tasks -> 200 {"tasks": [{"id": "=T", "version": "$V"}]}
POST /v2/tasks/delete?scale=true {"ids": ["$T", "$T"]} -> 200
wait 1
GET /v2/apps/shop/* -> 200 {"*": [{"instances": 0, "tasks": []}]}

PATCH /v2/apps [{"id": "absent", "instances": 1}] -> 404
PUT /v2/apps/batch/tasks/one {"args": ["a"], "instances": 0} -> 201
POST /v2/apps/shop/web -> 405
GET /v2/eventSubscriptions -> 404
GET /openapi.json -> 200 {"paths": {"/v2/apps/{id}": {"put": {"responses": {"422": {}}}}},
  "components": {"schemas": {"App": {"properties": {"mem": {"default": 128}, "stopBudget": {"type": "boolean"},
    "beforeRemoval": {"type": "string"}, "portDefinitions": {"items": {"properties": {"fixedPort": {"type": "integer"}}}},
    "readinessChecks": {"items": {"properties": {"protocol": {"enum": ["HTTP", "HTTPS", "COMMAND"]}, "command": {}}}}}}}}}
GET /metrics -> 200 {"gauges": {"marathon.apps.active.gauge": {"value": 2}}}
