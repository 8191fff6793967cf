"""A task that serves metrics on $PORT0. It reports whether a login came with the request, and /moved redirects."""
import http.server
import os


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        logins = sum(name in self.headers for name in ("Authorization", "X-Paddock-Caller"))
        body = f'shop_logins_seen{{path="{self.path}"}} {logins}\n'.encode()
        self.send_response(302 if self.path == "/moved" else 200)
        self.send_header("Location", "/metrics")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT0"])), Handler).serve_forever()
