"""An HTTP proxy that serves CONNECT to ports of loopback, for clients with its login."""
import base64
import contextlib
import http.server
import select
import socket
import threading
from typing import Iterator

LOGIN = "paddock:proxy-password"


@contextlib.contextmanager
def proxy() -> Iterator[tuple[str, list[str]]]:
    """Yields its URL with the login, and the growing list of the servers that it was asked for."""
    asked: list[str] = []

    class Tunnel(http.server.BaseHTTPRequestHandler):
        def do_CONNECT(self) -> None:
            if self.headers["Proxy-Authorization"] != "Basic " + base64.b64encode(LOGIN.encode()).decode():
                self.send_error(407)
                return
            asked.append(self.path)
            port = int(self.path.rpartition(":")[2])
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as far:
                self.send_response(200)
                self.end_headers()
                other = {far: self.connection, self.connection: far}
                while data := (ready := select.select(other, [], [])[0][0]).recv(65536):
                    other[ready].sendall(data)

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Tunnel) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://{LOGIN}@127.0.0.1:{server.server_port}", asked
        finally:
            server.shutdown()
