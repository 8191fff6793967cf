# No change to a job can be tried, so a dry run is refused and changes nothing.
POST /v1/jobs?dryRun=true {"id": "report", "run": {"cmd": "finish", "cpus": 0.1, "mem": 32, "disk": 0}} -> 400 {"message": "~has no dry run"}
GET /v1/jobs/report -> 404
POST /v1/jobs?dryRun=false {"id": "report", "run": {"cmd": "finish", "cpus": 0.1, "mem": 32, "disk": 0}} -> 201
POST /v1/jobs/report/runs?dryRun=true -> 400
DELETE /v1/jobs/report?dryRun=yes -> 400
GET /v1/jobs/report/runs?dryRun=true -> 200 []

POST /v1/scheduler/iso8601?dryRun=true {"name": "dump", "command": "finish", "schedule": "R//PT1H"} -> 400 {"message": "~has no dry run"}
GET /v1/scheduler/jobs -> 200 []
