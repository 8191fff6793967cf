"""Both ends of the connections in the tests of VIPs. It runs in tasks and on test hosts, so it imports little.

    serve PORT [UPSTREAM]    answers HTTP and UDP with "TASK-ID CLIENT-ADDRESS", and dies at once on SIGTERM.
                             With UPSTREAM, it appends that server's answer. /health fails while the file `sick` exists
    get TARGET [COUNT]       prints the answer, or the error, of each request
    udp TARGET [COUNT]       the same by UDP, with a new socket for each datagram
    requests TARGET          prints a line for each of an endless series of requests
    datagrams TARGET         the same by UDP, on one socket
    hold TARGET              connects, prints "open", and makes its request when its input ends
    accept PORT              accepts connections and closes them
    time COUNT TARGET...     prints the median nanoseconds of a connect to each target
    refusal TARGET           prints "open" when the target accepts, and then the monotonic time at which it refuses
"""
import itertools
import os
import socket
import struct
import sys
import threading
import time
from typing import Callable

PATIENCE_SECONDS = float(os.environ.get("PATIENCE", 120))
PACE_SECONDS = 0.05


def address(target: str) -> tuple[str, int]:
    host, _, port = target.rpartition(":")
    return host if ":" in host else socket.gethostbyname(host), int(port)


def request(connection: socket.socket) -> str:
    connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
    head, _, body = connection.makefile(newline="").read().partition("\r\n\r\n")
    if not head.startswith("HTTP/1.0 200"):
        raise OSError(f"the answer is {head!r} {body!r}")
    return body


def get(target: str) -> str:
    with socket.create_connection(address(target), PATIENCE_SECONDS) as connection:
        return request(connection)


def udp_socket(target: str, seconds: float) -> socket.socket:
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.settimeout(seconds)
    udp.connect(address(target))
    return udp


def exchange(udp: socket.socket) -> str:
    udp.send(b"?")
    return udp.recv(1000).decode()


def report(attempt: Callable[[], str]) -> None:
    try:
        print(attempt(), flush=True)
    except OSError as error:
        print(f"failed: {error}", flush=True)


def answer(connection: socket.socket, text: str, upstream: list[str]) -> None:
    with connection:
        asked = connection.recv(4096)
        status = 200
        if asked.startswith(b"GET /health"):
            status = 503 if os.path.exists("sick") else 200
        elif asked and upstream:
            try:
                text += " " + get(upstream[0])
            except OSError as error:
                status, text = 502, str(error)
        if asked:
            connection.sendall(f"HTTP/1.0 {status} X\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())


def serve(port: int, upstream: list[str]) -> None:
    task = os.environ.get("MESOS_TASK_ID", "local")
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("", port))

    def echo() -> None:
        while True:
            client = udp.recvfrom(1000)[1]
            udp.sendto(f"{task} {client[0]}".encode(), client)
    threading.Thread(target=echo, daemon=True).start()
    listener = socket.create_server(("", port))
    while True:
        connection, client = listener.accept()
        threading.Thread(target=answer, args=(connection, f"{task} {client[0]}", upstream), daemon=True).start()


def connect_ns(to: tuple[str, int]) -> int:
    with socket.socket() as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))     # no TIME_WAIT
        begin = time.perf_counter_ns()
        connection.connect(to)
        return time.perf_counter_ns() - begin


def accepts(to: tuple[str, int]) -> bool:
    try:
        return connect_ns(to) > 0
    except OSError:
        return False


def measure(mode: str, words: list[str]) -> None:
    if mode == "accept":
        listener = socket.create_server(("", int(words[0])), backlog=4096)
        while True:
            listener.accept()[0].close()
    elif mode == "time":
        targets = [address(word) for word in words[1:]]
        rounds = [[connect_ns(to) for to in targets] for _ in range(int(words[0]))]
        print(*(sorted(column)[len(column) // 2] for column in zip(*rounds)))
    else:
        to = address(words[0])
        while not accepts(to):
            time.sleep(PACE_SECONDS)
        print("open", flush=True)
        while accepts(to):
            time.sleep(0.002)
        print(time.monotonic())


def main(mode: str, words: list[str]) -> None:
    target = words[0]
    if mode == "serve":
        serve(int(words[0]), words[1:])
    elif mode in ("get", "udp"):
        for _ in range(int(words[1]) if words[1:] else 1):
            report(lambda: get(target) if mode == "get" else exchange(udp_socket(target, PATIENCE_SECONDS)))
    elif mode in ("requests", "datagrams"):
        udp = udp_socket(target, 1) if mode == "datagrams" else None
        for _ in itertools.count():
            report(lambda: exchange(udp) if udp else get(target))
            time.sleep(PACE_SECONDS)
    elif mode == "hold":
        connection = socket.create_connection(address(target), PATIENCE_SECONDS)
        print("open", flush=True)
        sys.stdin.read()
        report(lambda: request(connection))
    else:
        measure(mode, words)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
