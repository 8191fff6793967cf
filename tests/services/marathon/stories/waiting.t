# The queue, backoff, lost agents and reservations.
POST /v2/apps {"id": "big", "cmd": "x", "cpus": 9, "constraints": [["hostname", "LIKE", "a0"]]} -> 201
wait 0.25
GET /v2/queue?embed=lastUnusedOffers -> 200 {"queue": [{"count": 1, "app": {"id": "/big"},
  "lastUnusedOffers": [{"offer": {"hostname": "a0"}, "reason": ["InsufficientCpus"]}, "..."],
  "processedOffersSummary": {"unusedOffersCount": 4, "explanation":
    "No suitable agent has 9 free cores. The best, a0, has 8. 3 agents do not meet the constraint hostname:LIKE:a0.",
    "rejectSummaryLastOffers": [{"reason": "UnfulfilledConstraint", "declined": 3, "processed": 4},
      {"reason": "InsufficientCpus", "declined": 1, "processed": 1}, "..."]}}]}
DELETE /v2/apps/big -> 200

POST /v2/apps {"id": "loop", "cmd": "crash", "backoffSeconds": 10, "backoffFactor": 3} -> 201
wait 12
GET /v2/queue -> 200 {"queue": [{"delay": {"timeLeftSeconds": 30, "overdue": false}}]}
DELETE /v2/queue/loop/delay -> 204
wait 0.25
tasks -> [{}]
DELETE /v2/apps/loop -> 200

POST /v2/apps {"id": "far", "cmd": "x", "instances": 4, "killSelection": "OLDEST_FIRST",
  "unreachableStrategy": {"inactiveAfterSeconds": 10, "expungeAfterSeconds": 20}} -> 201
wait 2
lose 0
wait 9
GET /v2/apps/far -> 200 {"app": {"tasksRunning": 3}}
wait 3
GET /v2/apps/far -> 200 {"app": {"tasksRunning": 4, "tasks": [{}, {}, {}, {}, {"id": "=T"}]}}
wait 9
find 0
wait 1
events -> [{"unknown_instance_terminated_event": {"runSpecId": "/far", "condition": "Killed"}}, "..."]
tasks -> [{}, {}, {}, {}]
PUT /v2/apps/far {"instances": 1} -> 200
wait 1
tasks -> [{"task_id": {"value": "$T"}}]
DELETE /v2/apps/far -> 200

POST /v2/apps {"id": "db", "cmd": "x", "role": "db",
  "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}}
  -> 201 {"upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0}, "unreachableStrategy": "disabled"}
wait 1
PUT /v2/apps/db {"role": "other"} -> 422
PUT /v2/apps/db {"instances": 0} -> 200
wait 2
reserved -> 1
DELETE /v2/apps/db/tasks?wipe=true -> 200 {"tasks": [{"localVolumes": [{"containerPath": "data"}]}]}
wait 1
reserved -> 0
