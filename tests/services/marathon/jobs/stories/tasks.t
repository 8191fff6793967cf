# Chronos adds a job's arguments to its shell command. Those of one run take their place.
POST /scheduler/iso8601 {"name": "a", "command": "serve", "arguments": ["-v", "*.txt;id"], "concurrent": true} -> 204
wait 1
PUT /scheduler/job/a?arguments=now -> 204
wait 1
tasks -> [{"command": {"value": "serve -v *.txtid", "environment": {"variables": [
  {"name": "mesos_task_id"}, {"name": "MESOS_TASK_ID", "value": "ct:1767225600000:0:a:"}, "..."]}}},
  {"command": {"value": "serve 'now'"}}]
DELETE /scheduler/job/a -> 204

# A command that is a URL is fetched and run. Chronos shows an output_file that is not set as "".
POST /scheduler/iso8601 {"name": "b", "command": "https://files.example/bin/load.sh?v=2 -q", "arguments": ["x"],
  "fetch": [{"uri": "https://files.example/get?id=7", "output_file": "data"}, {"uri": "/etc/hosts", "output_file": ""}]} -> 204
POST /scheduler/iso8601 {"name": "c", "command": "httpd -f"} -> 204
wait 1
GET /scheduler/job/b -> 200 {"command": "~https:", "fetch": [{"output_file": "data"}, {"output_file": ""}]}
tasks -> [{"command": {"value": "~/load.sh\" -q x", "uris": [{"output_file": "data"}, {"output_file": null},
  {"value": "https://files.example/bin/load.sh?v=2", "executable": true, "output_file": "load.sh"}]}},
  {"command": {"value": "httpd -f", "uris": null}}]
DELETE /scheduler/job/b -> 204
DELETE /scheduler/job/c -> 204

# A run of Metronome has the variables of a Marathon app.
POST /v1/jobs {"id": "team.report", "labels": {"cost-centre": "7"}, "run": {"cmd": "serve", "cpus": 0.5, "mem": 32,
  "disk": 0, "docker": {"image": "i"}}} -> 201
POST /v1/jobs/team.report/runs -> 201 {"id": "=R"}
wait 1
tasks -> [{"command": {"environment": {"variables": [{"name": "MESOS_TASK_ID"},
  {"name": "MARATHON_APP_ID", "value": "~/team/report/2026"}, {"name": "MARATHON_APP_VERSION"},
  {"name": "MARATHON_APP_DOCKER_IMAGE", "value": "i"}, {"name": "MARATHON_APP_RESOURCE_CPUS", "value": "0.5"},
  {"name": "MARATHON_APP_LABEL_COST_CENTRE", "value": "7"}, {"name": "MARATHON_APP_LABELS", "value": "COST_CENTRE"}, "..."]}}}]
