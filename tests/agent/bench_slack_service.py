"""The service of bench_slack.py: it answers each byte on a connection after a fixed amount of computing.

    bench_slack_service.py PORT ROUNDS      ROUNDS is the work of one request, as `work` counts it
"""
import hashlib
import socket
import socketserver
import sys


def work(rounds: int) -> None:
    hashlib.pbkdf2_hmac("sha256", b"key", b"salt", rounds)    # other threads run meanwhile


class Handler(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while self.request.recv(1):
            work(int(sys.argv[2]))
            self.request.sendall(b".")


if __name__ == "__main__":
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
