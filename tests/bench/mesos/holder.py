"""A custom executor that reports each task as running and starts nothing. It lets one agent hold a thousand tasks."""
import base64
import http.client
import json
import os
import uuid
from typing import Any


def post(connection: http.client.HTTPConnection, kind: str, body: dict[str, Any]) -> http.client.HTTPResponse:
    call = {"type": kind, kind.lower(): body, "framework_id": {"value": os.environ["MESOS_FRAMEWORK_ID"]},
            "executor_id": {"value": os.environ["MESOS_EXECUTOR_ID"]}}
    connection.request("POST", "/api/v1/executor", json.dumps(call).encode(),
                       {"Content-Type": "application/json", "Accept": "application/json"})
    return connection.getresponse()


def main() -> None:
    events, updates = (http.client.HTTPConnection(os.environ["MESOS_AGENT_ENDPOINT"]) for _ in range(2))
    stream = post(events, "SUBSCRIBE", {})
    while length := stream.readline():
        event = json.loads(stream.read(int(length)))
        if event["type"] == "SHUTDOWN":
            return
        if event["type"] == "LAUNCH":
            status = {"task_id": event["launch"]["task"]["task_id"], "state": "TASK_RUNNING",
                      "source": "SOURCE_EXECUTOR", "uuid": base64.b64encode(uuid.uuid4().bytes).decode()}
            post(updates, "UPDATE", {"status": status}).read()


if __name__ == "__main__":
    main()
