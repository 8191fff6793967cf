POST /v2/apps {"id": "/shop/front", "cmd": "one", "mem": 32, "instances": 3} -> 201 {"version": "=A"}
wait 2

# One person scales while another edits. The edit is refused, and the instances stay.
PUT /v2/apps/shop/front {"instances": 5} -> 200 {"version": "=B"}
wait 2
PUT /v2/apps/shop/front?partialUpdate=false&force=true&ifVersion=$A {"cmd": "one", "mem": 64, "instances": 3}
  -> 412 {"message": "~nothing was changed"}
PATCH /v2/apps/shop/front?ifVersion=$A {"mem": 64} -> 412
POST /v2/apps/shop/front/restart?ifVersion=$A -> 412
DELETE /v2/apps/shop/front?ifVersion=$A -> 412
GET /v2/apps/shop/front -> 200 {"app": {"instances": 5, "version": "$B"}}

# The present version is accepted, also by a new leader, and the deployment tells what it changes.
restart 0
wait 2
PUT /v2/apps/shop/front?ifVersion=$B {"cmd": "two", "rollout": {"strategy": "canary", "approve": true}}
  -> 200 {"deploymentId": "=D"}
GET /v2/deployments/$D/changes -> 200 {"changes": [{"id": "/shop/front", "from": {"cmd": "one"}, "to": {"cmd": "two"}}]}
DELETE /v2/deployments/$D -> 200
GET /v2/deployments/$D/changes -> 404
wait 5

# A group's version covers the apps in it.
GET /v2/groups/shop -> 200 {"version": "=G"}
PUT /v2/apps/shop/front {"instances": 1} -> 200 {"version": "=C"}
wait 5
PUT /v2/groups/shop?ifVersion=$G {"scaleBy": 2} -> 412
GET /v2/groups/shop -> 200 {"version": "=G"}
PUT /v2/groups/shop?ifVersion=$G {"scaleBy": 2} -> 200
wait 5

# An edit does not bring back an app that was removed meanwhile.
DELETE /v2/apps/shop/front -> 200
wait 5
PUT /v2/apps/shop/front?ifVersion=$C {"cmd": "one"} -> 412 {"message": "~does not exist any more"}
GET /v2/apps -> 200 {"apps": []}

# The condition is never ignored.
PUT /v2/apps/shop/front?ifVersion=yesterday {"cmd": "one"} -> 400
PUT /v2/apps?ifVersion=$C [] -> 400

# Neither the condition nor the changes tell of a hidden app.
as root admin:/
PUT /v2/apps [{"id": "/shop/web", "cmd": "serve"}, {"id": "/bank/db", "cmd": "hang"}] -> 200 {"deploymentId": "=D"}
as alice operator:/shop
PUT /v2/apps/bank/db?ifVersion=$A {} -> 403
PUT /v2/apps/bank/none?ifVersion=$A {} -> 403
GET /v2/deployments/$D/changes -> 200 {"changes": [{"id": "/shop/web", "from": null}]}
