# A job is in the verdicts from a failed run until a run succeeds.
POST /v1/jobs {"id": "shop.clean", "run": {"cmd": "crash", "cpus": 1, "mem": 32, "disk": 0}} -> 201
GET /v1/verdicts -> 200 {"verdicts": [], "count": 1}
POST /v1/jobs/shop.clean/runs -> 201
wait 5
GET /v1/verdicts -> 200 {"verdicts": [{"kind": "job", "id": "shop.clean", "path": "/shop/clean", "state": "warn",
  "text": "~Its last run failed."}]}
POST /v1/jobs/shop.clean/runs -> 201
wait 5
GET /v1/verdicts -> 200 {"verdicts": [{"state": "bad", "word": "failing", "text": "~Its last 2 runs failed."}]}
as alice viewer:/mail
GET /v1/verdicts -> 200 {"verdicts": [], "count": 0}
