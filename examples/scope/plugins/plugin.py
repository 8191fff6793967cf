"""The part that the three example plugins share: an HTTP server on a Unix socket, and the forms of a report."""
import datetime
import http.server
import json
import os
import signal
import socket
import socketserver
import sys
from typing import Any, Callable, Optional

Json = dict[str, Any]
HOST_ID = f"{socket.gethostname()};<host>"      # the node of this host; it must match the probe's --hostname


def now() -> str:
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def latest(**values: object) -> Json:
    return {key: {"timestamp": now(), "value": str(value)} for key, value in values.items()}


def serve(plugin_id: str, label: str, report: Callable[[], Json],
          control: Optional[Callable[[str, str], Json]] = None) -> None:
    """Serves until SIGTERM. `control` gets the node's id and the control's name, and returns the answer."""
    entry = {"id": plugin_id, "label": label, "description": label, "api_version": "1",
             "interfaces": ["reporter", "controller"] if control else ["reporter"]}

    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self, value: Json) -> None:
            body = json.dumps(value).encode()
            self.send_response_only(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self) -> None:
            self.answer({**report(), "Plugins": [entry]})

        def do_POST(self) -> None:
            call = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self.answer(control(call["NodeID"], call["Control"]) if control else {"error": "There are no controls."})

    folder = sys.argv[1] if len(sys.argv) > 1 else "/var/run/scope/plugins"
    path = os.path.join(folder, f"{plugin_id}.sock")
    os.makedirs(folder, exist_ok=True)
    if os.path.exists(path):
        os.unlink(path)
    os.umask(0o077)     # whoever can open the socket can run the controls
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    with socketserver.UnixStreamServer(path, Handler) as server:
        try:
            server.serve_forever()
        finally:
            os.unlink(path)
