"""Stands in for your program, which would be in an image of its own. It counts its visitors in Redis."""
import http.server
import socket

GREETING = "Welcome to the shop"


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        with socket.create_connection(("cache", 6379), 10) as cache, cache.makefile() as answers:
            cache.sendall(b"INCR visits\r\n")
            visits = int(answers.readline()[1:])
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"{GREETING}, visitor {visits}\n".encode())


http.server.ThreadingHTTPServer(("", 8000), Page).serve_forever()
