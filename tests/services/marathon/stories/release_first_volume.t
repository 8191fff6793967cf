# A failed release can take back a service's first volume, which keeps its data. No other change can.
PUT /v2/releases/shop {"apps": [{"id": "db", "cmd": "one"}]} -> 200 {"version": "=V"}
wait 5
PUT /v2/releases/shop {"apps": [{"id": "db", "cmd": "two",
  "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}}]} -> 200
wait 10
GET /v2/volumes -> 200 {"persistent": [{"id": "=D", "state": "in use"}]}
PUT /v2/releases/shop {"apps": [{"id": "db", "cmd": "one"}]} -> 422
PUT /v2/groups/shop {"version": "$V"} -> 422
PUT /v2/releases/shop {"apps": [{"id": "db", "cmd": "one"}], "returnsTo": "$V"} -> 200
wait 10
restart 1
PUT /v2/releases/shop {"apps": [{"id": "db", "cmd": "three"}]} -> 200
wait 10
GET /v2/deployments -> 200 []
GET /v2/volumes -> 200 {"persistent": [{"id": "$D", "state": "unused"}]}
PUT /v2/releases/shop {"apps": [{"id": "db", "cmd": "four",
  "container": {"volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}}]} -> 200
wait 10
GET /v2/volumes -> 200 {"persistent": [{"id": "$D", "state": "in use"}]}
