# A dry run changes nothing. A request that cannot be tried is refused.
POST /v2/apps {"id": "a", "cmd": "x", "instances": 2} -> 201
wait 2
GET /v2/apps/a -> 200 {"app": {"tasks": [{"id": "=T"}, {"id": "=U"}]}}
DELETE /v2/apps/a/tasks?dryRun=true -> 400 {"message": "~has no dry run"}
DELETE /v2/apps/a/tasks?dryRun=true&wipe=true -> 400
DELETE /v2/apps/a/tasks/$T?dryRun=true -> 400
POST /v2/tasks/delete?dryRun=true {"ids": ["$T"]} -> 400
DELETE /v2/apps/a/tasks?dryRun=true&scale=true -> 200 {"steps": [{}]}
POST /v2/apps/a/restart?dryRun=true -> 200 {"steps": [{}]}
DELETE /v2/apps/a?dryRun=true -> 200 {"steps": [{}]}
DELETE /v2/groups?dryRun=true -> 200 {"steps": [{}]}
wait 5
GET /v2/apps/a?dryRun=true -> 200 {"app": {"tasks": [{"id": "$T"}, {"id": "$U"}]}}
