# One group cannot keep another from its names or from free ports, and cannot take what the cluster needs.
as alice operator:/shop
POST /v2/apps {"id": "/shop/web", "cmd": "serve", "instances": 0, "portDefinitions": []} -> 201
as bob operator:/blog
PUT /v2/apps/blog/a {"cmd": "x", "labels": {"HAPROXY_0_VHOST": "api-shop.marathon.mesos"}} -> 403
PUT /v2/apps/blog/a {"cmd": "x", "portDefinitions": [{"port": 31500}]} -> 403
PUT /v2/apps/blog/a {"cmd": "x", "labels": {"HAPROXY_0_AUTH": "r:u:$2y$16$hash"}} -> 403
PUT /v2/apps/blog/api-shop {"cmd": "x", "instances": 0, "labels": {"HAPROXY_0_PORT": "10001", "HAPROXY_0_ACME": "true",
  "HAPROXY_0_RATE_LIMIT": "9/s", "HAPROXY_0_TIMEOUT": "5m", "HAPROXY_0_AUTH": "r:u:$6$salt$hash"}} -> 201
as alice operator:/shop
POST /v2/apps {"id": "/shop/api", "cmd": "serve", "instances": 0} -> 201 {"portDefinitions": [{"port": 10002}]}
