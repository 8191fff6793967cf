# A policy needs the overlay, and a list of ids.
POST /v2/apps {"id": "/shop/db", "cmd": "serve", "networkPolicy": {"from": ["web"]}}
  -> 422 {"details": [{"path": "/networkPolicy", "errors": ["~holds only on the overlay"]}]}
POST /v2/apps {"id": "/shop/db", "cmd": "serve", "container": {"type": "MESOS"},
  "networks": [{"mode": "container", "name": "dcos"}], "networkPolicy": {}}
  -> 422 {"details": [{"path": "/networkPolicy/from", "errors": ["~or [] for none"]}]}
POST /v2/apps {"id": "/shop/db", "cmd": "serve", "container": {"type": "MESOS"},
  "networks": [{"mode": "container", "name": "dcos"}], "networkPolicy": {"from": ["/shop/*"]}}
  -> 422 {"details": [{"path": "/networkPolicy/from", "errors": ["~stands for all that is in it"]}]}

# Its ids are relative to the app's group.
POST /v2/apps {"id": "/shop/db", "cmd": "serve", "cpus": 0.1, "networks": [{"mode": "container", "name": "dcos"}],
  "container": {"type": "MESOS", "portMappings": [{"containerPort": 5432, "labels": {"VIP_0": "/db:5432"}}]},
  "networkPolicy": {"name": "only-web", "from": ["web", "/ops"]}} -> 201
wait 2
GET /v2/network -> 200 {"framework": "marathon",
  "services": [{"id": "/shop/db", "policy": {"name": "only-web", "from": ["/shop/web", "/ops"]},
    "vips": [{"label": "/db:5432", "protocol": "tcp"}]}],
  "instances": [{"id": "=I", "service": "/shop/db", "state": "serving", "mode": "container",
    "vips": [{"label": "/db:5432", "containerPort": 5432}]}]}

# A new policy restarts no task, and a new leader has it too.
PUT /v2/apps/shop/db {"networkPolicy": {"from": []}} -> 200
wait 2
restart 1
GET /v2/network -> 200 {"services": [{"policy": {"from": []}}], "instances": [{"id": "$I", "state": "serving"}]}

# Pods have VIPs and policies too.
POST /v2/pods {"id": "/shop/pod", "networks": [{"mode": "container", "name": "dcos"}], "networkPolicy": {"from": ["/"]},
  "containers": [{"name": "a", "resources": {"cpus": 0.1, "mem": 32}, "exec": {"command": {"shell": "serve"}},
    "endpoints": [{"name": "dns", "containerPort": 53, "protocol": ["udp"], "labels": {"VIP_0": "/dns:53"}}]}]} -> 201
wait 2
GET /v2/network -> 200 {"services": [{}, {"id": "/shop/pod", "policy": {"from": ["/"]},
  "vips": [{"label": "/dns:53", "protocol": "udp"}]}]}

POST /v2/network/nodes/nobody {"sequence": 1, "busy": []} -> 404 {"message": "~is not connected"}
