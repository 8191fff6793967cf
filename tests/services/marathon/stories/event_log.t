# The event log tells what happened to the services at or below an id, oldest first.
POST /v2/apps {"id": "/shop/web", "cmd": "x"} -> 201
POST /v2/apps {"id": "/shopping", "cmd": "x", "instances": 0} -> 201
wait 2
GET /v2/eventlog?id=shop -> 200 {"events": [{"id": "/shop/web", "text": "~The deployment of version"},
  {"kind": "task", "warning": false, "text": "~is running."}, {"text": "The deployment finished."}]}
PUT /v2/apps/shop/web {"instances": 0} -> 200
wait 30
GET /v2/eventlog?id=shop/web&limit=3 -> 200 {"events": [{"text": "Scaling from 1 to 0 began."},
  {"warning": false, "text": "~was stopped."}, {"text": "The deployment finished."}]}
GET /v2/eventlog?after=99999999999999999999 -> 200 {"events": []}
GET /v2/eventlog?limit=-1 -> 400

# A new leader knows the stored deployments.
restart 0
GET /v2/eventlog?id=shop -> 200 {"events": [{"text": "~The deployment of version"}, {"text": "Scaling from 1 to 0 began."}]}

# The log of these stories has room for ten events, and a busy service displaces only those of its own group.
PUT /v2/apps/shopping {"cmd": "v1"} -> 200
wait 1
PUT /v2/apps/shopping {"cmd": "v2"} -> 200
wait 1
PUT /v2/apps/shopping {"cmd": "v3"} -> 200
wait 1
PUT /v2/apps/shopping {"cmd": "v4"} -> 200
wait 1
PUT /v2/apps/shopping {"cmd": "v5"} -> 200
wait 1
GET /v2/eventlog?id=shop -> 200 {"events": [{}, {"text": "Scaling from 1 to 0 began."}]}
GET /v2/eventlog?id=shopping -> 200 {"events": [{}, {}, {}, {}, {}, {}, {}, {}]}
GET /v2/eventlog?id=shopping&limit=1 -> 200 {"events": [{"text": "The deployment finished."}]}

# Two busy groups get half of the log each.
PUT /v2/apps/shop/web {"instances": 9} -> 200
wait 5
GET /v2/eventlog?id=shopping -> 200 {"events": [{}, {}, {}, {}, {}]}
GET /v2/eventlog?id=shop -> 200 {"events": [{}, {}, {}, {}, {"text": "The deployment finished."}]}
