POST /v1/jobs {"id": "report", "run": {"cmd": "finish", "cpus": 0.1, "mem": 32, "disk": 0}} -> 201 {"version": null}
GET /v1/jobs/report?embed=version -> 200 {"version": "=A"}

# Neither a run nor a new leader changes the version.
POST /v1/jobs/report/runs -> 201
wait 3
restart 0
wait 1
GET /v1/jobs/report?embed=version -> 200 {"version": "$A"}

# One person adds a schedule while another edits. The edit is refused, and the schedule stays.
POST /v1/jobs/report/schedules {"id": "nightly", "cron": "30 2 * * *"} -> 201
PUT /v0/scheduled-jobs/report?ifVersion=$A {"run": {"cmd": "other", "cpus": 1, "mem": 32, "disk": 0}}
  -> 412 {"message": "~nothing was changed"}
DELETE /v1/jobs/report?ifVersion=$A -> 412
GET /v1/jobs/report?embed=version&embed=schedules -> 200 {"version": "=B", "run": {"cmd": "finish"}, "schedules": [{}]}
PUT /v1/jobs/report?ifVersion=$B {"run": {"cmd": "other", "cpus": 1, "mem": 32, "disk": 0}} -> 200

# The condition is never ignored.
POST /v1/jobs?ifVersion=$B {"id": "new"} -> 400
