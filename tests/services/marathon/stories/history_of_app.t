# The previous release of an app is one of its own versions, also after a rollback that made no new one.
PUT /v2/apps/web {"cmd": "serve 1"} -> 201 {"version": "=A"}
wait 3
PUT /v2/apps/web {"cpus": 1000} -> 200 {"deploymentId": "=D"}
DELETE /v2/deployments/$D -> 200
wait 5
PUT /v2/apps/web {"cpus": 2000} -> 200
GET /v2/history/web -> 200 {"previous": "$A"}
restart 1
GET /v2/history/web -> 200 {"previous": "$A"}
GET /v2/apps/web/versions/$A -> 200 {"cmd": "serve 1"}
PUT /v2/apps/web?force=true {"version": "$A"} -> 200
wait 5

# The removal of an earlier app with the same id is no version to return to.
DELETE /v2/apps/web -> 200
wait 5
PUT /v2/apps/web {"cmd": "serve 2", "cpus": 1000} -> 201
GET /v2/history/web -> 200 {"previous": null}
