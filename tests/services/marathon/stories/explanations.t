# A waiting app says what no agent has, and how close the best one came.
POST /v2/apps {"id": "w", "cmd": "x", "instances": 0} -> 201
POST /v2/apps {"id": "load", "cmd": "x", "cpus": 7.6, "instances": 4} -> 201
wait 1
PUT /v2/apps/w?force=true&partialUpdate=false {"cmd": "x", "cpus": 4} -> 200
wait 1
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "~No agent has 4 free cores. The best, a"}}]}
GET /v2/deployments?embed=status -> 200 [{"explanation": "~0 of 1 instances healthy and ready. No agent has 4 free cores."}]
GET /v2/deployments?embed=status -> 200 [{"explanation": "~, has 0.4."}]
DELETE /v2/apps/load -> 200
wait 1
PUT /v2/apps/w?force=true&partialUpdate=false {"cmd": "x", "mem": 9000, "gpus": 1} -> 200
wait 1
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "~, has 8192 MiB. No agent has 1 free GPU."}}]}
PUT /v2/apps/w?force=true&partialUpdate=false {"cmd": "x", "disk": 8000, "role": "r", "container": {"volumes": [{"containerPath": "d", "persistent": {"size": 500}}]}} -> 200
wait 1
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "~No agent has 8500 MiB of free disk."}}]}
PUT /v2/apps/w?force=true&partialUpdate=false {"cmd": "x", "role": "r", "container": {"volumes": [{"containerPath": "d", "persistent": {"type": "mount", "size": 1}}]}} -> 200
wait 1
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "No agent has a free disk of the type and size that the volumes need."}}]}
PUT /v2/apps/w?force=true&partialUpdate=false {"cmd": "x", "requirePorts": true, "ports": [80, 443]} -> 200
wait 1
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "~No agent has ports 80 and 443 free. The ports that a"}}]}
PUT /v2/apps/w?force=true&partialUpdate=false {"cmd": "x", "role": "edge", "acceptedResourceRoles": ["edge"]} -> 200
wait 1
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "No agent has free resources of the role edge."}}]}
PUT /v2/apps/w?force=true&partialUpdate=false {"cmd": "x", "constraints": [["rack", "IS", "r9"]]} -> 200
wait 1
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "No agent meets the constraint rack:IS:r9."}}]}
DELETE /v2/apps/w -> 200

# Each agent lacks something else.
POST /v2/apps {"id": "load", "cmd": "x", "cpus": 7.6, "constraints": [["hostname", "IS", "a0"]]} -> 201
wait 1
PUT /v2/apps/w?force=true&partialUpdate=false {"cmd": "x", "cpus": 1, "mem": 8192, "instances": 2, "constraints": [["rack", "IS", "r0"]]} -> 201
wait 0.25
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "~No suitable agent has 1 free core and 8192 MiB of free memory at once. The best, a"}}]}
DELETE /v2/apps/w -> 200

POST /v2/apps {"id": "db", "cmd": "x", "role": "r", "constraints": [["hostname", "IS", "a1"]],
  "container": {"volumes": [{"containerPath": "d", "persistent": {"size": 1}}]}} -> 201
wait 1
PUT /v2/apps/db {"instances": 0} -> 200
wait 1
lose 1
PUT /v2/apps/db {"instances": 1} -> 200
wait 1
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "No agent offers the persistent volumes, which were last on a1."}}]}
