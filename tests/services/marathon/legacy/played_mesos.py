"""Stand-ins for Apache Mesos's masters and agents and for ZooKeeper, as far as `paddock adopt` reads them."""
import base64
import contextlib
import http.server
import json
import socket
import socketserver
import ssl
import threading
from typing import Any, Optional

from lab.basics import free_port
from lab.web import Json

# Mesos shows every flag that has a value, whether somebody has set it or not.
MASTER_FLAGS = {"allocator": "hierarchical", "help": "false", "ip": "127.0.0.1", "log_auto_initialize": "true",
                "quorum": "2", "registry_strict": "false", "version": "false", "zk_session_timeout": "10secs"}
AGENT_FLAGS = {"containerizers": "mesos", "frameworks_home": "", "gc_delay": "1weeks", "help": "false",
               "ip": "127.0.0.1", "isolation": "posix/cpu,posix/mem", "perf_duration": "10secs", "version": "false",
               "ephemeral_ports_per_container": "1024", "work_dir": "/var/lib/mesos"}


class Listener(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True
    request_queue_size = 1024

    def __init__(self, handler: type[socketserver.BaseRequestHandler], tls: Optional[ssl.SSLContext]) -> None:
        super().__init__(("127.0.0.1", free_port()), handler)
        self.tls = tls
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request: Any, client_address: Any) -> None:
        with contextlib.suppress(OSError):
            if self.tls is None:
                super().finish_request(request, client_address)
                return
            with self.tls.wrap_socket(request, server_side=True) as secured:
                super().finish_request(secured, client_address)

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class Answering(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1
    server: "PlayedDaemon"

    def parse_request(self) -> bool:
        parsed = super().parse_request()
        self.server.methods.add(self.command)
        return parsed

    def do_GET(self) -> None:
        answer: Any = self.server.answers.get(self.path)
        status = 200
        login = "Basic " + base64.b64encode(self.server.login.encode()).decode()
        if self.server.login and self.path != "/version" and self.headers["Authorization"] != login:
            answer, status = b"", 401
        elif answer is None or isinstance(answer, int):
            status = 404 if answer is None else int(answer)
            answer = b""
        body = answer if isinstance(answer, bytes) else json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """The test prints only its own lines."""


class PlayedDaemon(Listener):
    """`answers` maps a path to JSON, to bytes, or to a status."""

    def __init__(self, flags: dict[str, str], login: str = "", tls: Optional[ssl.SSLContext] = None) -> None:
        self.answers: dict[str, Any] = {"/version": {"version": "1.12.0", "build_user": "root"},
                                        "/flags": {"flags": flags}}
        self.login = login
        self.methods: set[str] = set()
        super().__init__(Answering, tls)

    def lead(self, agents: list[Json], frameworks: list[Json]) -> None:
        self.answers.update({"/slaves": {"slaves": agents, "recovered_slaves": []},
                             "/frameworks": {"frameworks": frameworks, "completed_frameworks": []},
                             "/metrics/snapshot": {"master/frameworks_connected": float(len(frameworks))}})


def listed_agent(agent_id: str, address: str, **more: Any) -> Json:
    return {"id": agent_id, "pid": f"slave(1)@{address}", "hostname": "localhost", "active": True,
            "reserved_resources_full": {}, "unreserved_resources_full": [], **more}


def listed_framework(framework_id: str, name: str, tasks: list[Json], **more: Any) -> Json:
    return {"id": framework_id, "name": name, "connected": True, "checkpoint": True, "user": "root", "role": "*",
            "tasks": tasks, **more}


def listed_task(task_id: str, agent_id: str, **more: Any) -> Json:
    return {"id": task_id, "slave_id": agent_id, "state": "TASK_RUNNING", **more}


class Relaying(socketserver.BaseRequestHandler):
    server: "PlayedZooKeeper"

    @staticmethod
    def copy(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def handle(self) -> None:
        first = self.request.recv(4, socket.MSG_WAITALL | socket.MSG_PEEK)
        if first.isalpha():
            self.request.recv(4)
            figures = f"Zookeeper version: 3.4.14-4c25d48, built in 2019\nMode: {self.server.mode}\nNode count: 42\n"
            self.request.sendall(figures.encode() if first == b"srvr" else b"It is not in the whitelist.\n")
            return
        with socket.create_connection(("127.0.0.1", self.server.store_port)) as store:
            threading.Thread(target=self.copy, args=(self.request, store), daemon=True).start()
            self.copy(store, self.request)


class PlayedZooKeeper(Listener):
    """Calls itself ZooKeeper, and passes all sessions on to a store."""

    def __init__(self, store_port: int) -> None:
        self.store_port = store_port
        self.mode = "leader"
        super().__init__(Relaying, None)
