"""A framework's own executor on the v1 API in JSON.

It prints its pid and its events, echoes messages, and exits with 7 on the message "exit".
"""
import base64
import contextlib
import http.client
import json
import os
import socket
import sys
import time
import uuid
from typing import Any


def post(kind: str, body: dict[str, Any]) -> http.client.HTTPResponse:
    headers = {"Content-Type": "application/json"}
    if token := os.environ.get("MESOS_EXECUTOR_AUTHENTICATION_TOKEN"):
        headers["Authorization"] = f"Bearer {token}"
    connection = http.client.HTTPConnection(os.environ["MESOS_AGENT_ENDPOINT"])
    if path := os.environ.get("MESOS_DOMAIN_SOCKET"):
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(path)
    connection.request("POST", "/api/v1/executor", json.dumps({
        "type": kind, kind.lower(): body, "framework_id": {"value": os.environ["MESOS_FRAMEWORK_ID"]},
        "executor_id": {"value": os.environ["MESOS_EXECUTOR_ID"]}}), headers)
    return connection.getresponse()


def update(task_id: dict[str, str], state: str) -> None:
    post("UPDATE", {"status": {"task_id": task_id, "state": state, "source": "SOURCE_EXECUTOR", "data": "AP94",
                               "uuid": base64.b64encode(uuid.uuid4().bytes).decode()}})


def handle(event: dict[str, Any]) -> None:
    print(json.dumps(event), flush=True)
    if event["type"] == "LAUNCH":
        update(event["launch"]["task"]["task_id"], "TASK_RUNNING")
    elif event["type"] == "KILL":
        update(event["kill"]["task_id"], "TASK_KILLED")
    elif event["type"] == "SHUTDOWN":
        sys.exit(0)
    elif event["type"] == "MESSAGE":
        if base64.b64decode(event["message"]["data"]) == b"exit":
            sys.exit(7)
        post("MESSAGE", event["message"])


if __name__ == "__main__":
    print(os.getpid(), flush=True)
    while True:
        with contextlib.suppress(OSError, http.client.HTTPException):
            stream = post("SUBSCRIBE", {})
            while stream.status == 200 and (length := stream.readline()):
                handle(json.loads(stream.read(int(length))))
        time.sleep(0.05)
