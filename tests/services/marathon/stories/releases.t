# A release changes apps and pods in one deployment, and leaves the group's other members alone.
as alice operator:/shop
PUT /v2/apps/shop/other {"cmd": "x"} -> 201
PUT /v2/releases/shop {"apps": [{"id": "web", "cmd": "one"}], "release": {"machine": "a0"},
  "pods": [{"id": "p", "containers": [{"name": "a", "exec": {"command": {"shell": "x"}}}]}]} -> 200 {"version": "=V"}
wait 5
restart 1
GET /v2/releases/shop -> 200 {"release": {"machine": "a0"}}
GET /v2/groups/shop -> 200 {"release": null}
PUT /v2/releases/shop {"remove": ["p"]} -> 200
wait 5
GET /v2/pods/shop/p -> 404
GET /v2/apps/shop/other -> 200
GET /v2/releases/shop -> 200 {"release": {"machine": null}}
PUT /v2/groups/shop {"version": "$V"} -> 200
wait 5
GET /v2/releases/shop -> 200 {"release": {"machine": "a0"}}

# Unknown fields, other groups, and jobs that the caller may not define are refused.
PUT /v2/releases/shop {"apps": [{"id": "web", "cmd": "x", "maintainer": "me"}]} -> 422
PUT /v2/releases/shop {"remove": ["/bank/web"]} -> 422
PUT /v2/releases/bank {} -> 403
PUT /v2/releases/shop {"release": {"jobs": [{"id": "bank.j", "run": {"cmd": "x", "cpus": 1, "mem": 32, "disk": 0}}]}} -> 422
PUT /v2/releases/shop {"release": {"jobs": [{"id": "shop.j",
  "run": {"cmd": "x", "user": "root", "cpus": 1, "mem": 32, "disk": 0}}]}} -> 403 {"message": "~root"}

# After two versions that did not start, a rollback can go to the one that serves.
PUT /v2/releases/shop {"apps": [{"id": "web", "cmd": "two", "cpus": 1000}]} -> 200
PUT /v2/releases/shop?force=true {"apps": [{"id": "web", "cmd": "three", "cpus": 1000}]} -> 200 {"deploymentId": "=D"}
DELETE /v2/deployments/$D?serving=true -> 200
GET /v2/apps/shop/web -> 200 {"app": {"cmd": "one"}}
as bob operator:/bank
GET /v2/releases/shop -> 404
