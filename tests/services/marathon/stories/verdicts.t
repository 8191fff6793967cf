# The verdicts name each service that needs a person, and no other.
POST /v2/apps {"id": "well", "cmd": "x"} -> 201
POST /v2/apps {"id": "big", "cmd": "x", "cpus": 9} -> 201
wait 1
GET /v2/verdicts -> 200 {"verdicts": [], "count": 2}
wait 3
GET /v2/verdicts -> 200 {"verdicts": [{"id": "/big", "name": "big", "state": "warn", "word": "waiting",
  "text": "~1 instance waits. No agent has 9 free cores."}]}
DELETE /v2/apps/big -> 200

# An app that keeps crashing is failing, also for the next leader. A new configuration ends the streak.
POST /v2/apps {"id": "loop", "cmd": "crash", "backoffSeconds": 10, "backoffFactor": 1} -> 201
wait 25
GET /v2/verdicts -> 200 {"verdicts": [{"id": "/loop", "state": "bad", "word": "failing", "text": "~Failing: 3 times in 2"}]}
restart 1
GET /v2/verdicts -> 200 {"verdicts": [{"id": "/loop", "word": "failing", "text": "~times in"}]}
PUT /v2/apps/loop?force=true {"cmd": "x"} -> 200
wait 2
GET /v2/verdicts -> 200 {"verdicts": []}
