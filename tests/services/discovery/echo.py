"""A service that tells who answered, and what was asked.

It listens at $HOST on $LISTEN, or else $PORT0. With $HEALTH_PATH, other paths that begin with /health are unknown.
/drop gets no answer, and /hang none until the client leaves. The file $REQUESTS gets a line for each request.
"""
import json
import os
import socketserver


class Echo(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        request = self.rfile.readline().decode().split()
        headers = [line.decode().lower() for line in iter(lambda: self.rfile.readline().strip(), b"")]
        if "REQUESTS" in os.environ:
            with open(os.environ["REQUESTS"], "a") as log:
                print(*request, *headers, file=log)
        if "/hang" in request:
            self.rfile.read()
        elif request and "/drop" not in request:
            path = request[1]
            known = not path.startswith("/health") or path == os.environ.get("HEALTH_PATH", path)
            body = json.dumps({"app": os.environ["MARATHON_APP_ID"], "task": os.environ["MESOS_TASK_ID"], "path": path})
            status = "200 OK" if known else "404 Not Found"
            head = f"HTTP/1.0 {status}\r\nLocation: /next\r\nContent-Length: {len(body)}\r\n\r\n"
            self.wfile.write((head + body).encode())


socketserver.ThreadingTCPServer.allow_reuse_address = True
port = int(os.environ.get("LISTEN") or os.environ["PORT0"])
socketserver.ThreadingTCPServer((os.environ.get("HOST", "127.0.0.1"), port), Echo).serve_forever()
