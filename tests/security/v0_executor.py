"""A framework's own executor that speaks libprocess messages, as those with Mesos's v0 driver do.

It prints the name of each message that it gets, and runs one task until that is killed.
"""
import contextlib
import http.client
import http.server
import os
import struct
import time
import uuid

RUNNING, KILLED = 1, 4


def field(number: int, value: bytes) -> bytes:
    """Encode a string or message of protobuf."""
    length = bytes([len(value)] if len(value) < 128 else [len(value) & 127 | 128, len(value) >> 7])
    return bytes([number << 3 | 2]) + length + value


def identifier(number: int, variable: str) -> bytes:
    return field(number, field(1, os.environ[variable].encode()))


def send(port: int, name: str, body: bytes) -> None:
    with contextlib.closing(http.client.HTTPConnection(os.environ["MESOS_AGENT_ENDPOINT"])) as agent:
        agent.request("POST", f"/slave(1)/mesos.internal.{name}", body,
                      {"Libprocess-From": f"executor@127.0.0.1:{port}"})
        agent.getresponse()


def update(port: int, state: int) -> None:
    status = identifier(1, "TASK") + bytes([2 << 3, state]) + identifier(5, "MESOS_SLAVE_ID")
    timestamp = bytes([5 << 3 | 1]) + struct.pack("<d", time.time())
    ids = identifier(1, "MESOS_FRAMEWORK_ID") + identifier(3, "MESOS_SLAVE_ID")
    send(port, "StatusUpdateMessage", field(1, ids + field(4, status) + timestamp + field(6, uuid.uuid4().bytes)))


class Messages(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        while "Transfer-Encoding" in self.headers and len(self.rfile.read(int(self.rfile.readline(), 16) + 2)) > 2:
            pass
        name, port = self.path.rpartition(".")[2], self.connection.getsockname()[1]
        print(name, flush=True)
        if name == "ReconnectExecutorMessage":
            send(port, "ReregisterExecutorMessage", identifier(1, "MESOS_EXECUTOR_ID") +
                 identifier(2, "MESOS_FRAMEWORK_ID"))
        elif name in ("RunTaskMessage", "KillTaskMessage"):
            update(port, RUNNING if name == "RunTaskMessage" else KILLED)


if __name__ == "__main__":
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Messages)
    send(server.server_port, "RegisterExecutorMessage", identifier(1, "MESOS_FRAMEWORK_ID") +
         identifier(2, "MESOS_EXECUTOR_ID"))
    server.serve_forever()
