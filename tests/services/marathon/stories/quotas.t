# An app that its role's quota holds back is told so, although the offers only look too small.
document /roles?holders=true {"roles": [{"name": "q", "quota": {"limit": {"cpus": 10}, "consumed": {"cpus": 2}}},
  {"name": "free", "quota": {"limit": {}}}]}
POST /v2/apps {"id": "w", "cmd": "x", "cpus": 9, "role": "q"} -> 201
wait 2
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation":
  "The quota of the role 'q' limits cpus to 10. The role uses 2, and an instance needs 9."}}]}

# A quota with room for the instance is not blamed.
document /roles?holders=true {"roles": [{"name": "q", "quota": {"limit": {"cpus": 11}, "consumed": {"cpus": 2}}},
  {"name": "kept", "quota": {"limit": {"cpus": 9}, "consumed": {"cpus": 9}}, "reserved": {"cpus": 9}}]}
wait 7
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation": "~No agent has 9 free cores"}}]}

# Nor is one that a reservation fills, for the instance may run there.
PUT /v2/apps/w?force=true {"role": "kept"} -> 200
wait 7
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation": "~No agent has 9 free cores"}}]}

# While no role has a limit, the master is asked only once a minute.
document /roles?holders=true {"roles": []}
wait 7
document /roles?holders=true {"roles": [{"name": "kept", "quota": {"limit": {"cpus": 1}}}]}
wait 30
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation": "~No agent has 9 free cores"}}]}
wait 35
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation": "~The quota of the role 'kept'"}}]}

# A framework that keeps offers is named.
document /roles?holders=true {"roles": [], "holders": [{"name": "quick", "held_ms": 5}, {"name": "stuck", "held_ms": 9000}]}
POST /v2/apps {"id": "held", "cmd": "x", "cpus": 9} -> 201
wait 61
GET /v2/queue -> 200 {"queue": [{"processedOffersSummary": {"explanation": "~The framework 'stuck' holds"}}, "..."]}
