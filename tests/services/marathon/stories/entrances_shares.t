# The first group keeps a service name, and a refusal names no app of another group.
as alice operator:/shop
PUT /v2/apps/shop/a {"cmd": "x", "instances": 0, "portDefinitions": [],
  "labels": {"DCOS_SERVICE_NAME": "store", "DCOS_SERVICE_PORT_INDEX": "0"}} -> 201
as root admin:/
PUT /v2/apps/shop/db {"cmd": "x", "instances": 0, "portDefinitions": [], "container": {"volumes": [{"containerPath": "d", "mode": "RW",
  "external": {"name": "v", "provider": "dvdi", "options": {"dvdi/driver": "d"}}}]}} -> 201
as bob operator:/blog
PUT /v2/apps/blog/a {"cmd": "x", "labels": {"DCOS_SERVICE_NAME": "/store", "DCOS_SERVICE_PORT_INDEX": "0"}} -> 403
  {"message": "~the service name store"}
PUT /v2/apps/blog/db {"cmd": "x", "container": {"volumes": [{"containerPath": "d", "mode": "RW",
  "external": {"name": "v", "provider": "dvdi", "options": {"dvdi/driver": "d"}}}]}}
  -> 422 {"details": [{"errors": ["~is also that of another group"]}]}
