POST /v1/jobs {"id": "Bad", "colour": 1, "run": {"cpus": 1, "mem": 1}, "dependencies": [{"id": "absent"}]}
  -> 422 {"details": [{"path": "/run/mem"}, {"path": "/run/disk"}, {"path": "/colour"}, {"path": "/id"},
                      {"path": "/run/cmd"}, {"path": "/dependencies"}]}
POST /v1/jobs {"id": "a.b", "run": {"cmd": "finish", "cpus": 1, "mem": 32, "disk": 0}}
  -> 201 {"run": {"restart": {"policy": "NEVER"}, "maxLaunchDelay": 3600}}
POST /v1/jobs {"id": "a.b"} -> 409
POST /v1/jobs {"id": "child", "dependencies": [{"id": "a.b"}], "run": {"cpus": 1, "mem": 32, "disk": 0,
  "ucr": {"image": {"id": "i"}}, "placement": {"constraints": [{"attribute": "@hostname", "operator": "EQ", "value": "a2"}]}}}
  -> 201
POST /v1/jobs/a.b/schedules {"id": "s", "cron": "* *", "timezone": "Mars/Base"}
  -> 422 {"details": [{"path": "/timezone"}, {"path": "/cron"}]}
POST /v1/jobs/a.b/schedules {"id": "s", "cron": "* 1 * * *", "timezone": "Europe/Berlin", "startingDeadlineSeconds": 20}
  -> 201 {"nextRunAt": "2026-01-01T00:01:00.000+0000", "enabled": true}
wait 63
tasks -> [{"agent_id": {"value": "a2"}, "container": {"type": "MESOS"}}]
GET /v1/jobs/child/runs -> 200 [{"id": "=R", "status": "ACTIVE"}]
DELETE /v1/jobs/a.b -> 409
DELETE /v1/jobs/child -> 409
POST /v1/jobs/child/runs/$R/actions/stop -> 200
wait 1
GET /v1/jobs/child/runs/$R -> 404
DELETE /v1/jobs/child?embed=history -> 200 {"history": {"failedFinishedRuns": [{"id": "$R"}]}}

# Nobody leads at 00:02, 00:03 and 00:04; the last is still within its deadline. Then one is not.
restart 186
wait 2
restart 80
GET /v1/jobs/a.b?embed=history -> 200 {"history": {"successCount": 2, "missedCount": 3,
  "missedRuns": [{"message": "~00:05:00.000Z was missed"}, {"message": "~2 starts"}]}}

PUT /v1/jobs/a.b/schedules/s {"cron": "* * * * *", "concurrencyPolicy": "FORBID"} -> 200
PUT /v1/jobs/a.b {"run": {"cmd": "crash", "cpus": 1, "mem": 32, "disk": 0, "maxLaunchDelay": 5,
  "restart": {"policy": "ON_FAILURE", "activeDeadlineSeconds": 40}}} -> 200
POST /v1/jobs/a.b/runs -> 201 {"status": "INITIAL"}
GET /v1/queue -> 200 [{"jobId": "a.b"}]
wait 45
GET /v1/jobs?embed=historySummary&embed=activeRuns
  -> 200 [{"activeRuns": [], "historySummary": {"failureCount": 1, "missedCount": 4}}]
DELETE /v1/jobs/a.b/schedules/s -> 200
GET /v1/jobs/a.b/schedules/s -> 404
