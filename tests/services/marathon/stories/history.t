as alice operator:/shop
PUT /v2/apps/shop/web {"cmd": "serve 1"} -> 201 {"version": "=A"}
wait 3
GET /v2/history/shop -> 200 {"previous": null, "history": [{"author": "alice", "changes": [{"action": "added"}]}]}
as bob operator:/shop
PUT /v2/apps/shop/web {"cmd": "serve 2"} -> 200 {"version": "=B"}
wait 5
restart 1
GET /v2/history/shop/web?version=$B
  -> 200 {"history": [{"author": "bob", "changes": [{"from": {"cmd": "serve 1"}, "to": {"cmd": "serve 2"}}]}]}

# Neither scaling nor a change that was undone counts as a release.
PUT /v2/apps/shop/web {"cpus": 1000} -> 200 {"deploymentId": "=D"}
GET /v2/history/shop -> 200 {"previous": "$B"}
DELETE /v2/deployments/$D -> 200
wait 5
PUT /v2/apps/shop/web {"instances": 2} -> 200
wait 5
GET /v2/history/shop -> 200 {"previous": "$A"}

# A second rollback goes further back.
PUT /v2/apps/shop/web {"cmd": "serve 3"} -> 200 {"version": "=C"}
wait 5
PUT /v2/apps/shop/web {"cmd": "serve 4"} -> 200 {"version": "=E"}
wait 5
PUT /v2/apps/shop/web {"cmd": "serve 5"} -> 200
wait 5
PUT /v2/groups/shop {"version": "$E"} -> 200
wait 5
GET /v2/history/shop -> 200 {"previous": "$C"}
as eve operator:/blog
GET /v2/history/shop -> 404
