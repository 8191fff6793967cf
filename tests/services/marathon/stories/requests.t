# What has waited 2 s is asked for, one request for each instance, with its fixed ports.
POST /v2/apps {"id": "/big", "cmd": "serve", "cpus": 9, "mem": 64, "instances": 2, "requirePorts": true,
  "portDefinitions": [{"port": 31001}]} -> 201
wait 1.5
requests -> []
wait 1
requests -> [{"agent_id": null, "resources": [{"name": "cpus", "scalar": {"value": 9}, "allocation_info": {"role": "*"}},
  {"name": "mem", "scalar": {"value": 64}}, {"name": "ports", "ranges": {"range": [{"begin": 31001, "end": 31001}]}}]}, {}]
restart 0
wait 3
requests -> [{}, {}]
PUT /v2/apps/big?force=true {"instances": 1} -> 200
requests -> [{}]
PUT /v2/apps/big?force=true {"instances": 500} -> 200
DELETE /v2/apps/big?force=true -> 200
requests -> []

# A request ends with the launch of its instance.
POST /v2/apps {"id": "/fill", "cmd": "serve", "cpus": 8, "instances": 4} -> 201
wait 1
POST /v2/apps {"id": "/web", "cmd": "serve", "cpus": 5, "instances": 2} -> 201
wait 3
requests -> [{}, {}]
PUT /v2/apps/fill {"instances": 3} -> 200
wait 1
requests -> [{}]
DELETE /v2/apps/web?force=true -> 200
PUT /v2/apps/fill?force=true {"instances": 4} -> 200
wait 2

# With constraints, a request names an agent that meets them and where an eviction can make room.
# Without priorities nothing is asked.
document /paddock/priorities []
document /slaves {"slaves": [
  {"id": "a3", "hostname": "a3", "active": true, "attributes": {"rack": "r1"}, "unreserved_resources": {"cpus": 8, "mem": 512}},
  {"id": "a0", "hostname": "a0", "active": true, "attributes": {"rack": "r0"}, "unreserved_resources": {"cpus": 8, "mem": 512}},
  {"id": "a1", "hostname": "a1", "active": true, "attributes": {"rack": "r1"}, "unreserved_resources": {"cpus": 8, "mem": 512},
   "used_resources_full": [{"name": "cpus", "scalar": {"value": 8}, "allocation_info": {"role": "prod/db"}}]},
  {"id": "a4", "hostname": "a4", "active": false, "attributes": {"rack": "r1"}, "unreserved_resources": {"cpus": 8, "mem": 512}},
  {"id": "a5", "hostname": "a5", "active": true, "attributes": {"rack": "r1"}, "unreserved_resources": {"cpus": 8, "mem": 512},
   "used_resources_full": [{"name": "cpus", "scalar": {"value": 8}, "allocation_info": {"role": "batch"}}]}]}
POST /v2/apps {"id": "/placed", "cmd": "serve", "instances": 3,
  "constraints": [["rack", "IS", "r1"], ["hostname", "UNIQUE"]]} -> 201
wait 5
requests -> []
document /paddock/priorities [{"role": "prod", "priority": 10}, {"role": "batch", "priority": -1}]
wait 3
requests -> [{"agent_id": {"value": "a3"}}, {"agent_id": {"value": "a5"}}]
PUT /v2/apps/placed?force=true {"instances": 1} -> 200
wait 40
requests -> [{"agent_id": {"value": "a3"}}]
wait 20
requests -> [{"agent_id": {"value": "a5"}}]
DELETE /v2/apps/placed?force=true -> 200

# When one instance is launched, the other keeps its agent, although a first choice would now differ.
document /slaves {"slaves": [
  {"id": "a0", "hostname": "a0", "active": true, "unreserved_resources": {"cpus": 16, "mem": 512}},
  {"id": "z1", "hostname": "z1", "active": true, "unreserved_resources": {"cpus": 16, "mem": 512}}]}
POST /v2/apps {"id": "/first", "cmd": "serve", "cpus": 8, "constraints": [["hostname", "IS", "a0"]]} -> 201
PUT /v2/apps/fill?force=true {"instances": 0} -> 200
wait 5
GET /v2/apps/first -> 200 {"app": {"tasksRunning": 1}}
POST /v2/apps {"id": "/pair", "cmd": "serve", "cpus": 5, "instances": 2,
  "constraints": [["hostname", "LIKE", "a0|z1"]]} -> 201
wait 20
requests -> [{"agent_id": {"value": "a0"}}, {"agent_id": {"value": "z1"}}]
DELETE /v2/apps/first -> 200
wait 5
GET /v2/apps/pair -> 200 {"app": {"tasksRunning": 1}}
requests -> [{"agent_id": {"value": "z1"}}]
DELETE /v2/apps/pair?force=true -> 200
DELETE /v2/apps/fill -> 200
wait 2

# An evicted app starts again at once, and has not failed.
POST /v2/apps {"id": "/low", "cmd": "serve", "backoffSeconds": 100} -> 201
wait 1
GET /v2/apps/low/tasks -> 200 {"tasks": [{"id": "=T"}]}
evict
wait 1.5
GET /v2/apps/low -> 200 {"app": {"tasksRunning": 1, "lastTaskFailure": null}}
DELETE /v2/apps/low/tasks/$T -> 404
