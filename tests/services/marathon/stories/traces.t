# The steps of each instance stand together, in the order in which they began.
POST /v2/apps {"id": "/shop/web", "cmd": "one", "cpus": 0.1, "healthChecks": [{"path": "/"}]}
  -> 201 {"deployments": [{"id": "=D"}]}
wait 5
GET /v2/traces/shop/web -> 200 {"traces": [{"longestSpanId": "=L", "spans": [{"spanId": "=R"}, {"spanId": "=O"}, {}, {}]}]}
GET /v2/traces/shop/web -> 200 {"traces": [{"deploymentId": "$D", "state": "succeeded", "partial": false,
  "spans": [{"name": "request", "parentId": null},
  {"name": "offer", "parentId": "$R"}, {"name": "launch", "parentId": "$O", "ended": true},
  {"name": "health check", "spanId": "$L", "error": null}]}]}
GET /v2/traces/shop/wbe -> 404

# The wait for a person is a step, and so is the end of the old instance.
PUT /v2/apps/shop/web {"cmd": "two", "rollout": {"approve": true}} -> 200 {"deploymentId": "=D"}
wait 30
GET /v2/traces/shop/web -> 200 {"traces": [{"state": "running", "spans": [{"name": "approval", "ended": false}, "..."]}, {}]}
POST /v2/deployments/$D/pause -> 200
wait 7
POST /v2/deployments/$D/resume -> 200
POST /v2/deployments/$D/approve -> 200
wait 5
GET /v2/traces/shop/web -> 200 {"traces": [{"state": "succeeded", "spans": [
  {"name": "approval", "ended": true}, {"name": "paused", "durationMs": 7000}, {"name": "stop"}, "..."]}, {}]}

# A deployment that is cancelled keeps the step that it was waiting for, with the cause.
PUT /v2/apps/shop/web {"mem": 1e9, "rollout": {}} -> 200 {"deploymentId": "=D"}
wait 10
DELETE /v2/deployments/$D -> 200
wait 2
GET /v2/traces/shop/web -> 200 {"traces": [{"spans": [{"name": "request", "note": "~rolled back"}]},
  {"state": "failed", "spans": [{}, {"name": "offer", "note": "~mem", "error": "~ended during"}]}, {}, {}]}

# Failed attempts and the pauses between them are steps.
POST /v2/apps {"id": "/bank/db", "cmd": "crash", "cpus": 0.1, "healthChecks": [{"path": "/"}]} -> 201
wait 5
GET /v2/traces/bank/db -> 200 {"traces": [{"traceId": "=T", "spans": [{"name": "health check", "error": "~"},
  {"name": "backoff", "ended": true}, "..."]}]}

# A new leader has no steps of the old one, but continues the trace of a deployment under way.
restart 1
wait 1
GET /v2/traces/shop/web -> 200 {"traces": []}
GET /v2/traces/bank/db -> 200 {"traces": [{"traceId": "$T", "partial": true, "state": "running"}]}

# A deleted app keeps its timelines. A caller sees no step of an app that is hidden.
DELETE /v2/apps/bank/db?force=true -> 200
wait 2
GET /v2/traces/bank/db -> 200 {"traces": [{"state": "succeeded"}, {"state": "failed"}]}
as root admin:/
PUT /v2/apps [{"id": "/shop/cart", "cmd": "serve", "cpus": 0.1}, {"id": "/bank/vault", "cmd": "serve", "cpus": 0.1}] -> 200
wait 2
as alice viewer:/shop
GET /v2/traces/shop/cart -> 200 {"traces": [{"spans": [{"name": "request", "appId": null},
  {"name": "offer", "appId": "/shop/cart"}, {"name": "launch", "appId": "/shop/cart"}]}]}
GET /v2/traces/bank/vault -> 404

# The reason for a rollback may tell of a hidden app.
as root admin:/
PUT /v2/apps [{"id": "/shop/cart", "cmd": "two"}, {"id": "/bank/vault", "mem": 1e9, "rollout": {"returnAfterSeconds": 20}}] -> 200
wait 30
GET /v2/traces/shop/cart -> 200 {"traces": [{"spans": [{"name": "request", "note": "~returnAfterSeconds"}, "..."]},
  {"reason": "~returnAfterSeconds"}, {}]}
as alice viewer:/shop
GET /v2/traces/shop/cart -> 200 {"traces": [{"spans": [{"name": "request", "note": "~all of its apps"}, "..."]},
  {"reason": "~all of its apps"}, {}]}
