"""Plays Mesos's command executor after its agent has gone: it speaks v0, and its task has a session of its own.

It prints its port and the pid of its task, and then the name of each message that it gets.
"""
import http.server
import os
import subprocess

from security.v0_executor import KILLED, identifier, send, update


class Messages(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        while "Transfer-Encoding" in self.headers and len(self.rfile.read(int(self.rfile.readline(), 16) + 2)) > 2:
            pass
        name, port = self.path.rpartition(".")[2], self.connection.getsockname()[1]
        print(name, flush=True)
        if name == "ReconnectExecutorMessage":
            send(port, "ReregisterExecutorMessage",
                 identifier(1, "MESOS_EXECUTOR_ID") + identifier(2, "MESOS_FRAMEWORK_ID"))
        elif name == "KillTaskMessage":
            TASK.kill()
            TASK.wait()
            update(port, KILLED)
        elif name == "ShutdownExecutorMessage":
            os._exit(0)


if __name__ == "__main__":
    TASK = subprocess.Popen(["sleep", "3600"], start_new_session=True)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Messages)
    print(server.server_port, TASK.pid, flush=True)
    server.serve_forever()
