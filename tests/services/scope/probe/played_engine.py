"""Plays a Docker Engine on a socket, in which containers come and go much faster than in a real one.

Each line of standard input is a number: so many new containers take the place of the present ones.
"""
import http.server
import json
import os
import queue
import socketserver
import sys
import threading

containers: set[str] = set()
events: "queue.Queue[tuple[str, str]]" = queue.Queue()


def inspected(container_id: str) -> dict[str, object]:
    return {"Id": container_id, "Name": f"/c{container_id[:8]}", "Path": "serve", "Args": [container_id],
            "State": {"Status": "running", "StartedAt": "2026-01-31T08:00:00Z"},
            "Config": {"Image": f"shop/{container_id[:8]}:1", "Labels": {"run": container_id},
                       "Env": [f"V{n}_TOKEN={container_id}" for n in range(20)]}}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        if self.path.startswith("/events"):
            self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")
            while True:
                action, changed = events.get()
                self.wfile.write(json.dumps({"Type": "container", "Action": action, "Actor": {"ID": changed}}).encode()
                                 + b"\n")
        named = self.path.split("/")[-2]
        is_list = named in ("containers", "")       # or a ping
        exists = is_list or named in containers
        body = json.dumps([{"Id": one} for one in list(containers)] if is_list else inspected(named)).encode()
        self.wfile.write(f"HTTP/1.1 {200 if exists else 404} X\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)


class Server(socketserver.ThreadingUnixStreamServer):
    daemon_threads = True
    request_queue_size = 128


if __name__ == "__main__":
    threading.Thread(target=Server(sys.argv[1], Handler).serve_forever, daemon=True).start()
    for line in sys.stdin:
        ended, containers = containers, {os.urandom(32).hex() for _ in range(int(line))}
        for action, ids in (("destroy", ended), ("start", containers)):
            for one in ids:
                events.put((action, one))
        print(" ".join(containers), flush=True)
