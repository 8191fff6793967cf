# A clock is eight hours ahead for a minute. The job of every minute goes on once it is right again.
POST /v1/jobs {"id": "often", "run": {"cmd": "finish", "cpus": 1, "mem": 32, "disk": 0}} -> 201
POST /v1/jobs/often/schedules {"id": "s", "cron": "* * * * *"} -> 201
POST /v1/jobs {"id": "daily", "run": {"cmd": "finish", "cpus": 1, "mem": 32, "disk": 0}} -> 201
POST /v1/jobs/daily/schedules {"id": "s", "cron": "10 0 * * *", "startingDeadlineSeconds": 86400} -> 201
wait 70
clock 28800
wait 60
GET /v1/jobs/often?embed=history -> 200 {"history": {"successCount": 3}}
clock -28800
wait 120
GET /v1/jobs/often?embed=history -> 200 {"history": {"successCount": 5}}

# The start that the wrong clock has brought forward does not happen again, also under a new leader.
restart 0
wait 420
GET /v1/jobs/daily?embed=history -> 200 {"history": {"successCount": 1}}

# A new leader with the right time mends what the last one has stored.
clock 28800
wait 5
GET /v1/jobs/often?embed=history -> 200 {"history": {"successCount": 13}}
restart -28800
wait 60
GET /v1/jobs/often?embed=history -> 200 {"history": {"successCount": 14}}

# A clock that falls behind repeats no start either.
clock -180
wait 180
GET /v1/jobs/often?embed=history -> 200 {"history": {"successCount": 14}}
GET /v1/jobs/daily?embed=history -> 200 {"history": {"successCount": 1}}
