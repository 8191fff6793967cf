# An app that keeps failing asks for evictions only after a pause.
POST /v2/apps {"id": "/broken", "cmd": "crash", "cpus": 5, "backoffSeconds": 10, "backoffFactor": 1} -> 201
wait 15
POST /v2/apps {"id": "/fill", "cmd": "serve", "cpus": 8, "instances": 4} -> 201
wait 40
requests -> []
wait 30
requests -> [{}]
