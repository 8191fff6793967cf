# The old instance stays until the new one has been up for the release's time, also under a new leader.
PUT /v2/releases/shop {"apps": [{"id": "web", "cmd": "one"}]} -> 200
wait 5
PUT /v2/releases/shop {"apps": [{"id": "web", "cmd": "two"}], "minUptimeMs": 30000} -> 200 {"deploymentId": "=D"}
wait 10
restart 1
wait 10
tasks -> [{"command": {"value": "one"}}, {"command": {"value": "two"}}]
GET /v2/deployments/$D -> 200 {"state": "running", "explanation": "~must stay up for 30 s"}
wait 20
tasks -> [{"command": {"value": "two"}, "task_id": {"value": "=T"}}]
# Without any client, a release whose tasks keep ending goes back, with its record.
PUT /v2/releases/shop {"apps": [{"id": "web", "cmd": "crash"}], "release": {"machine": "m"},
  "minUptimeMs": 10000, "crashTimeoutMs": 20000} -> 200 {"deploymentId": "=E"}
wait 25
GET /v2/deployments/$E -> 200 {"state": "running"}
restart 1
wait 30
GET /v2/deployments/$E -> 200 {"state": "failed", "explanation": "~kept ending"}
GET /v2/releases/shop -> 200 {"release": {"machine": null}, "members": [{"cmd": "two"}]}
tasks -> [{"task_id": {"value": "$T"}}]
# A program may exit for a while if another service of its step is still starting.
PUT /v2/releases/shop {"apps": [{"id": "web", "cmd": "crash"}, {"id": "db", "cmd": "hang"}],
  "minUptimeMs": 10000, "crashTimeoutMs": 20000} -> 200 {"deploymentId": "=F"}
wait 100
GET /v2/deployments/$F -> 200 {"state": "running"}
wait 120
GET /v2/deployments/$F -> 200 {"state": "failed"}
