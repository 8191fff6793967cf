# A restored app waits only for its own dependencies, also under a new leader, and no deadline takes it back.
PUT /v2/groups?restore=true {"id": "/front", "dependencies": ["/data"]} -> 200
PUT /v2/apps?restore=true [{"id": "/data/stuck", "cmd": "hang", "rollout": {"returnAfterSeconds": 2}}] -> 200
PUT /v2/apps?restore=true [{"id": "/front/page", "cmd": "serve"}] -> 200 {"deploymentId": "=D"}
PUT /v2/apps?restore=true [{"id": "/db", "cmd": "serve"}] -> 200
PUT /v2/apps?restore=true [{"id": "/web", "cmd": "serve", "dependencies": ["/db"]}] -> 200
wait 5
restart 0
wait 5
GET /v2/apps/web -> 200 {"app": {"tasksRunning": 1, "deployments": []}}
GET /v2/apps/front/page -> 200 {"app": {"tasks": []}}
GET /v2/deployments/$D -> 200 {"explanation": "It restores a backup. Waiting: the dependency /data/stuck is not healthy yet."}
PUT /v2/apps/data/stuck?force=true {"cmd": "serve", "rollout": {}} -> 200
wait 5
GET /v2/apps/front/page -> 200 {"app": {"tasksRunning": 1}}

# A backup asks which version serves while updates do not finish.
PUT /v2/apps/web {"cmd": "hang"} -> 200
PUT /v2/apps/web?force=true {"mem": 64} -> 200 {"deploymentId": "=U"}
GET /v2/deployments/$U/changes?serving=true -> 200 {"changes": [{"from": {"cmd": "hang"}, "serving": {"cmd": "serve"}}]}
