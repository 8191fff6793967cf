# An evicted run starts again, however often, and uses up no retry.
POST /v1/jobs {"id": "a", "run": {"cmd": "serve", "cpus": 1, "mem": 32, "disk": 0, "restart": {"policy": "NEVER"}}} -> 201
POST /v1/jobs/a/runs -> 201 {"id": "=R"}
wait 1
evict
wait 2
restart 0
wait 1
evict
wait 2
GET /v1/jobs/a/runs -> 200 [{"id": "$R", "status": "ACTIVE"}]
GET /v1/jobs/a?embed=history -> 200 {"history": {"failureCount": 0}}

# A run that has waited 2 s is asked for, until it ends.
POST /v1/jobs {"id": "big", "run": {"cmd": "serve", "cpus": 9, "mem": 32, "disk": 0}} -> 201
POST /v1/jobs/big/runs -> 201 {"id": "=B"}
wait 1.5
requests -> []
wait 1
requests -> [{"resources": [{"name": "cpus", "scalar": {"value": 9}}, {"name": "mem"}]}]
POST /v1/jobs/big/runs/$B/actions/stop -> 200
requests -> []

# Each run has a request of its own size, whether or not its neighbour is equal.
POST /v1/jobs {"id": "twin", "run": {"cmd": "serve", "cpus": 9, "mem": 32, "disk": 0}} -> 201
POST /v1/jobs {"id": "huge", "run": {"cmd": "serve", "cpus": 9, "mem": 48, "disk": 0}} -> 201
POST /v1/jobs/big/runs -> 201 {"id": "=C"}
wait 1
POST /v1/jobs/twin/runs -> 201 {"id": "=D"}
wait 1
POST /v1/jobs/huge/runs -> 201 {"id": "=E"}
wait 3
requests -> [{"resources": [{}, {"scalar": {"value": 32}}]}, {"resources": [{}, {"scalar": {"value": 32}}]},
  {"resources": [{}, {"scalar": {"value": 48}}]}]
POST /v1/jobs/big/runs/$C/actions/stop -> 200
POST /v1/jobs/twin/runs/$D/actions/stop -> 200
POST /v1/jobs/huge/runs/$E/actions/stop -> 200
requests -> []

# With constraints, the request names an agent.
document /paddock/priorities [{"role": "batch", "priority": -1}]
document /slaves {"slaves": [
  {"id": "x", "hostname": "x", "active": true, "attributes": {"gen": 1}, "unreserved_resources": {"cpus": 8, "mem": 64}},
  {"id": "y", "hostname": "y", "active": true, "attributes": {"gen": 2}, "unreserved_resources": {"cpus": 8, "mem": 64}}]}
POST /v1/jobs {"id": "placed", "run": {"cmd": "serve", "cpus": 1, "mem": 32, "disk": 0,
  "placement": {"constraints": [{"attribute": "gen", "operator": "EQ", "value": "2"}]}}} -> 201
POST /v1/jobs/placed/runs -> 201
wait 3
requests -> [{"agent_id": {"value": "y"}}]
