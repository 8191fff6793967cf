# A caller who may give a VIP or a service name to a second app is told what follows.
as root admin:/
PUT /v2/apps/shop/a {"cmd": "x", "instances": 0, "portDefinitions": [{"labels": {"VIP_0": "/db:5432"}}],
  "labels": {"DCOS_SERVICE_NAME": "store", "DCOS_SERVICE_PORT_INDEX": "0"}} -> 201
PUT /v2/apps/blog/name {"cmd": "x", "instances": 0,
  "labels": {"DCOS_SERVICE_NAME": "store", "DCOS_SERVICE_PORT_INDEX": "0"}} -> 201
fields -> "~/blog/name and /shop/a both have the service name store: the gateway serves neither"
PUT /v2/apps/blog/vip {"cmd": "x", "instances": 0, "portDefinitions": [{"labels": {"VIP_0": "/db:5432"}}]} -> 201
fields -> "~/blog/vip and /shop/a both have a VIP whose address is"
PUT /v2/groups/pair {"apps": [
  {"id": "a", "cmd": "x", "instances": 0, "portDefinitions": [{"labels": {"VIP_0": "/pair:80"}}]},
  {"id": "b", "cmd": "x", "instances": 0, "portDefinitions": [{"labels": {"VIP_0": "/pair:80"}}]}]} -> 200
fields -> "~/pair/b and /pair/a both have a VIP"
