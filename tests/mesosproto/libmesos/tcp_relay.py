"""A TCP relay in front of a test's master or store, whose connections the test can break."""
import contextlib
import select
import socket
import socketserver
import threading
from typing import Optional


class Relay(socketserver.ThreadingTCPServer):
    """The first request that contains `doomed` reaches the server, but its connection breaks before the answer."""
    daemon_threads = True

    def __init__(self, target_port: int) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        self.target_port = target_port
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.doomed: Optional[bytes] = None
        self.clients: set[socket.socket] = set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def cut(self) -> None:
        for client in list(self.clients):
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class Connection(socketserver.BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        self.server.clients.add(self.request)
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target_port)) as target:
            while data := (source := select.select([target, self.request], [], [])[0][0]).recv(1 << 20):
                (self.request if source is target else target).sendall(data)
                if source is self.request and self.server.doomed is not None and self.server.doomed in data:
                    self.server.doomed = None
                    target.recv(1)
                    return
