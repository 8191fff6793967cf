"""A relay in front of a test's master that spoils chosen calls and leaves all other connections alone."""
import contextlib
import io
import re
import select
import socket
import socketserver
import threading
from typing import BinaryIO, Literal, Union

Fault = Literal["lose the call", "lose the answer", "answer 503"]


class Relay(socketserver.ThreadingTCPServer):
    """`faults` maps some bytes of a call to what happens to the first call that has them."""
    daemon_threads = True

    def __init__(self, master_port: int) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        self.master_port = master_port
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.faults: dict[bytes, Fault] = {}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


def read_message(stream: Union[BinaryIO, io.BufferedIOBase]) -> bytes:
    """Returns one request or answer that has a Content-Length, or nothing at the end of the stream."""
    head = b"".join(iter(lambda: stream.readline() or b"\r\n", b"\r\n"))
    length = re.search(rb"content-length: (\d+)", head, re.I)
    return head + b"\r\n" + stream.read(int(length[1]) if length else 0) if head else b""


class Connection(socketserver.StreamRequestHandler):
    """Passes one call at a time, so that a fault meets only the chosen call and those behind it."""
    server: Relay

    def handle(self) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.master_port)) as master, \
                master.makefile("rb") as answers:
            while call := read_message(self.rfile):
                if b"Mesos-Stream-Id" not in call:
                    return self.subscribe(call, master)
                mark = next((mark for mark in list(self.server.faults) if mark in call), b"")
                fault = self.server.faults.pop(mark, None)
                if fault == "lose the call":
                    return
                if fault == "answer 503":
                    self.wfile.write(b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n")
                    continue
                master.sendall(call)
                answer = read_message(answers)
                if fault == "lose the answer":
                    return
                self.wfile.write(answer)

    def subscribe(self, call: bytes, master: socket.socket) -> None:
        master.sendall(call)
        while self.request not in select.select([master, self.request], [], [])[0] and (data := master.recv(1 << 20)):
            self.wfile.write(data)
