# A project's volume follows its set to a renamed app, and back with a rollback.
PUT /v2/releases/shop {"apps": [{"id": "db", "cmd": "x", "labels": {"PADDOCK_PROJECT": "/shop"},
  "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}}]} -> 200 {"version": "=V"}
wait 5
GET /v2/volumes -> 200 {"persistent": [{"id": "=D", "agentId": "=A"}]}
PUT /v2/releases/shop {"remove": ["db"], "apps": [{"id": "pg", "cmd": "x", "labels": {"PADDOCK_VOLUME_SET": "db"},
  "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}}]} -> 200
restart 1
wait 10
GET /v2/volumes -> 200 {"persistent": [{"id": "$D", "owner": "/shop/pg", "state": "in use"}]}
GET /v2/apps -> 200 {"apps": [{"id": "/shop/pg"}]}
PUT /v2/groups/shop {"version": "$V"} -> 422
PUT /v2/groups/shop?keepVolumes=true {"version": "$V"} -> 200
wait 10
GET /v2/volumes -> 200 {"persistent": [{"id": "$D", "owner": "/shop/db", "state": "in use"}]}

# It passes to a provider. The users run beside that app, and get the volume's id.
PUT /v2/releases/shop {"apps": [
  {"id": "volumes-db", "cmd": "x", "cpus": 0.1, "labels": {"PADDOCK_VOLUME_SET": "db", "PADDOCK_VOLUMES_SHARED": "true"},
   "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}},
  {"id": "db", "cmd": "x", "cpus": 0.1, "instances": 2, "dependencies": ["volumes-db"], "labels": {"PADDOCK_PROJECT": "/shop"},
   "container": {"type": "DOCKER", "docker": {"image": "i", "parameters": [{"key": "shared-volume", "value": "/shop/volumes-db:data"}]}}}]} -> 200
wait 15
GET /v2/deployments -> 200 []
tasks -> [{"name": "volumes-db.shop"}, {"agent_id": {"value": "$A"}},
  {"agent_id": {"value": "$A"}, "container": {"docker": {"parameters": [{"value": "$D"}]}}}]
PUT /v2/apps/shop/volumes-db {"instances": 2} -> 422

# They stop with it, and do not start on the placeholder of a restore.
PUT /v2/apps/shop/volumes-db {"instances": 0} -> 200
wait 90
tasks -> []
GET /v2/verdicts -> 200 {"verdicts": [{"text": "~waits for the shared volume /shop/volumes-db:data"}]}
PUT /v2/apps/shop/volumes-db {"instances": 1, "labels": {"PADDOCK_VOLUME_SET": "db", "PADDOCK_VOLUMES_SHARED": "true", "PADDOCK_RESTORING": "true"}} -> 200
wait 10
tasks -> [{"name": "volumes-db.shop"}]
PUT /v2/apps/shop/volumes-db {"labels": {"PADDOCK_VOLUME_SET": "db", "PADDOCK_VOLUMES_SHARED": "true"}} -> 200
wait 10
tasks -> [{}, {}, {}]

# Another group gets neither the volume nor the set.
PUT /v2/apps/bank/db {"cmd": "x", "cpus": 0.1,
  "container": {"type": "DOCKER", "docker": {"image": "i", "parameters": [{"key": "shared-volume", "value": "/shop/volumes-db:data"}]}}} -> 201
wait 10
tasks -> [{}, {}, {}]
as bob operator:/shop/web
PUT /v2/apps/shop/web {"cmd": "x", "labels": {"PADDOCK_VOLUME_SET": "db"},
  "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}} -> 403
