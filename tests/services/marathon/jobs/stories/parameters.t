POST /v1/jobs {"id": "a", "run": {"cpus": 0.1, "mem": 32, "disk": 0, "cmd": "serve",
  "parameters": {"DAY": "today", "WHO": "all"}, "files": [{"path": "f", "content": "1"}]}} -> 201
POST /v1/jobs/a/runs {"parameters": {"PATH": "/tmp"}} -> 422 {"message": "~no parameter 'PATH'"}
POST /v1/jobs/a/runs {"DAY": "monday"} -> 422

# A value is stored with its run, and stays text.
POST /v1/jobs/a/runs {"parameters": {"DAY": "secret://known"}} -> 201
restart 0
wait 2
GET /v1/jobs/a/runs -> 200 [{"parameters": {"DAY": "secret://known"}}]
tasks -> [{"container": {"volumes": [{"container_path": "f"}]}, "command": {"environment": {"variables": [
  {"name": "DAY", "value": "secret://known"}, {"name": "WHO", "value": "all"}, "..."]}}}]
