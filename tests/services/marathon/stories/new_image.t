# An update that names only the image keeps the ports and volumes.
POST /v2/apps {"id": "web", "instances": 0, "networks": [{"mode": "container/bridge"}], "container": {"type": "DOCKER",
  "docker": {"image": "web:1", "forcePullImage": true}, "portMappings": [{"containerPort": 80}],
  "volumes": [{"containerPath": "/www", "hostPath": "/srv", "mode": "RO"}]}} -> 201
PUT /v2/apps/web {"container": {"docker": {"image": "web:2"}}} -> 200
GET /v2/apps/web -> 200 {"app": {"container": {"docker": {"image": "web:2", "forcePullImage": true},
  "portMappings": [{"containerPort": 80}], "volumes": [{"containerPath": "/www"}]}}}

# Any other container replaces the old one, and the answer says what is dropped.
PUT /v2/apps/web {"container": {"type": "DOCKER", "docker": {"image": "web:3"}}} -> 200
fields -> "~drops the port 80, the volume /www"
