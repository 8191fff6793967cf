POST /v1/scheduler/iso8601 {"name": "a b", "command": "x", "schedule": "R/soon/PT1S"}
  -> 400 {"details": [{"path": "/name"}, {"path": "/schedule"}]}
GET /v1/scheduler/job/absent -> 400
POST /v1/scheduler/iso8601 {"name": "a", "command": "finish", "cpus": "0.5", "schedule": "R2//PT10S"} -> 204
POST /scheduler/iso8601 {"name": "b", "command": "crash", "softError": true, "schedule": "R1//PT1H"} -> 204
POST /scheduler/dependency {"name": "c", "command": "finish", "parents": ["a", "b"]} -> 204
POST /scheduler/dependency {"name": "a", "command": "x", "parents": ["c"]} -> 400 {"details": [{"errors": ["~cycle"]}]}
wait 2
GET /scheduler/job/a -> 200 {"successCount": 1, "schedule": "R1/2026-01-01T00:00:10.000Z/PT10S", "cpus": 0.5}
tasks -> [{"task_id": {"value": "ct:1767225600000:1:b:"}}]
restart 0
wait 30
GET /scheduler/jobs -> 200 [{"successCount": 2, "disabled": true}, {"errorCount": 1}, {"successCount": 1}]
GET /scheduler/graph/csv -> 200 "~node,b,failure,idle\nnode,c,success,idle\nlink,a,c\n"
PUT /scheduler/job/success/b -> 200
wait 2
GET /scheduler/job/stat/c -> 200 {"histogram": {"count": 2, "median": 250}, "taskStatHistory": [{}, {}]}
GET /scheduler/jobs/search?any=FINISH&offset=1 -> 200 [{"name": "c"}]
DELETE /scheduler/job/b -> 204
DELETE /scheduler/job/a -> 204
GET /scheduler/jobs/summary -> 200 {"jobs": [{"name": "c", "parents": [], "schedule": "~R0/"}]}

# Runs of one job do not overlap, and their arguments stay words.
POST /scheduler/iso8601 {"name": "d", "command": "serve", "schedule": "R0//P1D", "maxCompletionTime": 9,
  "container": {"image": "i", "network": "BRIDGE"}} -> 204
PUT /scheduler/job/d?arguments=;id -> 204
PUT /scheduler/job/d -> 204
wait 2
tasks -> [{"command": {"value": "serve ';id'"}, "container": {"docker": {"network": "BRIDGE"}},
  "max_completion_time": {"nanoseconds": 9e9}}]
DELETE /scheduler/task/kill/d -> 204
wait 2
tasks -> []

# A job as it was listed can be sent back; one without a schedule runs once.
POST /scheduler/iso8601 {"name": "e", "command": "finish", "mem": 0, "softError": "true", "successCount": 7,
  "errorCount": 0, "errorsSinceLastSuccess": 0, "lastSuccess": "", "lastError": ""} -> 204
wait 2
GET /scheduler/job/e -> 200 {"successCount": 1, "schedule": "~R0/", "mem": 128, "softError": true}
POST /scheduler/dependency {"name": "f", "command": "x", "schedule": "R//P1D"} -> 400 {"details": [{"path": "/parents"}]}
