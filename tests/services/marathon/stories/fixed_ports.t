PUT /v2/apps/a {"cmd": "serve", "portDefinitions": [{"fixedPort": 80}]} -> 422
PUT /v2/apps/a {"cmd": "serve", "portDefinitions": [{"fixedPort": 2181}]} -> 422 {"details": [{"errors": ["~belongs to the cluster"]}]}
PUT /v2/apps/a {"cmd": "serve", "portDefinitions": [{"fixedPort": 31005}]} -> 422 {"details": [{"errors": ["~agents offer"]}]}
PUT /v2/apps/a {"cmd": "serve", "portDefinitions": [{"fixedPort": 15000}]} -> 422 {"details": [{"errors": ["~range of service ports"]}]}
PUT /v2/apps/a {"cmd": "serve", "portDefinitions": [{"fixedPort": 9092, "port": 9092}]} -> 422 {"details": [{"errors": ["~the balancer"]}]}
PUT /v2/apps/a {"cmd": "serve", "networks": [{"mode": "container/bridge"}], "portDefinitions": [{"fixedPort": 9092}]} -> 422

PUT /v2/apps/a {"cmd": "serve", "cpus": 0.1, "instances": 3,
  "portDefinitions": [{"fixedPort": 9092, "labels": {"VIP_0": "/a:9092"}}, {}]} -> 201
wait 5
tasks -> [{"command": {"environment": {"variables": [{"name": "PORT0", "value": "9092"}, "..."]}}}, {}, {}]
GET /v2/network -> 200 {"instances": [{"vips": [{"hostPort": 9092}]}, {}, {}]}

# One of the four machines is left for another app with that port, also under a new leader.
restart 1
PUT /v2/apps/b {"cmd": "serve", "cpus": 0.1, "instances": 2, "portDefinitions": [{"fixedPort": 9092}]} -> 201 {"deploymentId": "=D"}
wait 10
tasks -> [{}, {}, {}, {}]
GET /v2/deployments/$D -> 200 {"explanation": "~No agent has port 9092 free"}
PUT /v2/apps/a {"instances": 2} -> 200
wait 10
GET /v2/deployments -> 200 []
PUT /v2/apps/c {"cmd": "serve", "networks": [{"mode": "container/bridge"}],
  "container": {"portMappings": [{"containerPort": 80, "servicePort": 9092, "publish": true}]}} -> 422
