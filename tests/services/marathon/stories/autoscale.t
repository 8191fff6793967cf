# Every fault of the rule is named.
POST /v2/apps {"id": "a", "cmd": "serve", "autoscale": {"min": 2}} -> 422 {"details": [
  {"path": "/autoscale/max"}, {"path": "/autoscale", "errors": ["~needs a target"]}]}
POST /v2/apps {"id": "a", "cmd": "serve", "autoscale": {"min": 3, "max": 2, "cpu": 70, "mem": 1.5}} -> 422 {"details": [
  {"path": "/autoscale/max"}, {"path": "/autoscale/cpu", "errors": ["~write 0.7 for 70 %"]}, {"path": "/autoscale/mem"}]}
POST /v2/apps {"id": "a", "cmd": "serve", "cpus": 0, "autoscale": {"min": 0, "max": 2, "cpu": 0.7, "cpus": 1}} -> 422
POST /v2/apps {"id": "a", "cmd": "serve", "labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"},
  "autoscale": {"max": 2, "cpu": 0.7}} -> 422 {"details": [{"path": "/autoscale/max"}]}

# A new app starts at its minimum, and its file can be sent again without changing its size.
POST /v2/apps {"id": "a", "cmd": "serve", "autoscale": {"min": 2, "max": 20, "cpu": 0.7}} -> 201
  {"instances": 2, "autoscale": {"scaleDownAfterSeconds": 120, "warmupSeconds": 10}}
wait 1
PUT /v2/apps/a {"instances": 5} -> 200
wait 1
GET /v2/apps/a -> 200 {"app": {"tasks": [{"id": "=T"}, {}, {}, {}, {}]}}
PUT /v2/apps/a?partialUpdate=false {"cmd": "serve", "autoscale": {"min": 2, "max": 20, "cpu": 0.7}} -> 200
GET /v2/apps/a -> 200 {"app": {"instances": 5, "deployments": []}}

# Without figures it holds still, and says why.
wait 300
GET /v2/autoscale/a -> 200 {"instances": 5, "steps": [], "status": "~gives no figures: the master answered 404"}

# A new rule restarts nothing, and its range holds at once.
PUT /v2/apps/a {"autoscale": {"min": 6, "max": 8, "mem": 0.5}} -> 200
wait 2
GET /v2/apps/a -> 200 {"app": {"instances": 6, "tasks": [{"id": "$T"}, "..."]}}
PUT /v2/apps/a {"instances": 50} -> 200
fields -> "~is set to 8, because autoscale allows 6 to 8"
wait 2
DELETE /v2/apps/a/tasks?scale=true&host=a0 -> 200
DELETE /v2/apps/a/tasks?scale=true&host=a1&force=true -> 200
wait 8
GET /v2/autoscale/a -> 200 {"instances": 6, "steps": [{"from": 4, "to": 6, "reason": "The app must have 6 to 8 instances."}]}
restart 0
GET /v2/autoscale -> 200 {"apps": [{"id": "/a", "steps": [{"to": 6}]}]}
as bob viewer:/other
GET /v2/autoscale -> 200 {"apps": []}
GET /v2/autoscale/a -> 404
as alice admin:/

# A suspended app stays suspended, and an empty rule ends autoscaling.
PUT /v2/apps/a {"instances": 0} -> 200
wait 20
GET /v2/autoscale/a -> 200 {"instances": 0, "status": "~suspended"}
# The reason for a hold ends with the hold, before the next round.
PUT /v2/apps/a {"instances": 6} -> 200
GET /v2/autoscale/a -> 200 {"status": "~waits until the deployment has ended"}
wait 1
GET /v2/autoscale/a -> 200 {"status": "Autoscaling goes on with the next figures."}
PUT /v2/apps/a {"autoscale": {}, "instances": 1} -> 200
GET /v2/apps/a -> 200 {"app": {"instances": 1, "autoscale": null}}
GET /v2/autoscale/a -> 404 {"message": "~not autoscaled"}
POST /v2/balancers/absent/requests {"requestsPerSecond": {}} -> 404
