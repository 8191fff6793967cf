"""The clients of the reference cluster. Each runs in a thread, and records every request and acknowledged write."""
import contextlib
import http.client
import http.server
import itertools
import logging
import socket
import ssl
import threading
import time
from dataclasses import dataclass
from typing import Any, Callable

import psycopg2
from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from lab import reference_apps as apps
from lab.machines import OWN_ADDRESS

Addresses = Callable[[], list[str]]
PAUSE_SECONDS = 0.5
TIMEOUT_SECONDS = 30
FAILURES = (OSError, http.client.HTTPException, psycopg2.Error, KazooException, KazooTimeoutError)


@dataclass(frozen=True)
class Request:
    number: int
    address: str
    begun: float  # seconds since 1970
    ended: float
    error: str    # empty after a success


class Client:
    """Sends one request after the other, to each of the present addresses in turn."""

    def __init__(self, name: str, addresses: Addresses) -> None:
        self.name = name
        self.addresses = addresses
        self.requests: list[Request] = []
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def send(self, number: int, address: str) -> None:
        raise NotImplementedError

    def _run(self) -> None:
        for number in itertools.count():
            if self._over.wait(self._pause_seconds):
                return
            if addresses := self.addresses():
                address, begun, error = addresses[number % len(addresses)], time.time(), ""
                try:
                    self.send(number, address)
                except FAILURES as failure:
                    error = repr(failure)
                self.requests.append(Request(number, address, begun, time.time(), error))

    def works(self, address: str) -> bool:
        """Sends a request that is not recorded."""
        with contextlib.suppress(*FAILURES):
            self.send(-time.monotonic_ns(), address)
            return True
        return False

    def start(self, pause_seconds: float = PAUSE_SECONDS) -> None:
        self._pause_seconds = pause_seconds
        self._thread.start()

    def stop(self) -> None:
        self._over.set()
        if self._thread.is_alive():
            self._thread.join()

    def acknowledged(self) -> set[int]:
        return {request.number for request in list(self.requests) if not request.error}

    def failed(self, since: float = 0) -> list[Request]:
        return [request for request in list(self.requests) if request.error and request.begun >= since]

    def has_succeeded(self, since: float) -> bool:
        return any(not request.error and request.begun >= since for request in list(self.requests))


class WebClient(Client):
    def __init__(self, team: str, addresses: Addresses, certificate: str) -> None:
        super().__init__(f"/{team}/web", addresses)
        self.team = team
        self.tls = ssl.create_default_context(cafile=certificate)

    def send(self, number: int, address: str) -> None:
        host = apps.host_of(self.team)
        with contextlib.closing(http.client.HTTPConnection(host)) as connection:
            connection.sock = self.tls.wrap_socket(socket.create_connection((address, 443), TIMEOUT_SECONDS),
                                                   server_hostname=host)
            connection.request("GET", "/")
            answer = connection.getresponse()
            body = answer.read()
        if answer.status != 200 or not body.startswith(f"{self.team} ".encode()):
            raise http.client.HTTPException(f"{answer.status} {body[:60]!r}")


class DatabaseClient(Client):
    """Inserts the number of each request, and keeps its connection until that fails."""

    def __init__(self, addresses: Addresses) -> None:
        super().__init__(apps.DATABASE, addresses)
        self.connection: Any = None

    @staticmethod
    def connect(address: str) -> Any:
        connection = psycopg2.connect(host=address, port=apps.DATABASE_PORT, user="shop", dbname="postgres",
                                      password=apps.SECRETS["shop/db-password"], sslmode="disable",
                                      connect_timeout=10, tcp_user_timeout=10000, keepalives_idle=5)
        connection.autocommit = True
        return connection

    def send(self, number: int, address: str) -> None:
        if self.connection is None or self.connection.closed:
            self.connection = self.connect(address)
            self.connection.cursor().execute("CREATE TABLE IF NOT EXISTS writes (number bigint)")
        # libpq has no timeout for a reply, and its keepalives reach only the balancer.
        with socket.fromfd(self.connection.fileno(), socket.AF_INET, socket.SOCK_STREAM) as same:
            deadline = threading.Timer(30, same.shutdown, [socket.SHUT_RDWR])
            deadline.start()
            try:
                self.connection.cursor().execute("INSERT INTO writes VALUES (%s)", (number,))
            finally:
                deadline.cancel()

    def stored(self) -> set[int]:
        with contextlib.closing(self.connect(self.addresses()[0])) as connection:
            cursor = connection.cursor()
            cursor.execute("SELECT number FROM writes")
            return {number for number, in cursor}


class StoreClient(Client):
    """Creates a znode for each request, in one session. It follows a change of the addresses."""
    PATH = "/reference"

    def __init__(self, addresses: Addresses) -> None:
        super().__init__("store", addresses)
        logging.getLogger("kazoo").setLevel(logging.CRITICAL)
        self.sessions_lost = 0
        self.zk = KazooClient(",".join(addresses()), timeout=40, connection_retry={"max_tries": -1, "max_delay": 1})
        self.zk.add_listener(self._on_state)
        self.zk.start(TIMEOUT_SECONDS)
        self.zk.ensure_path(f"{self.PATH}/writes")
        self.zk.create(f"{self.PATH}/session", ephemeral=True)

    def _on_state(self, state: str) -> None:
        self.sessions_lost += state == KazooState.LOST

    def send(self, number: int, address: str) -> None:
        self.zk.set_hosts(",".join(self.addresses()) or address)
        self.zk.create_async(f"{self.PATH}/writes/{number}").get(timeout=TIMEOUT_SECONDS)

    def stored(self) -> set[int]:
        return set(map(int, self.zk.get_children_async(f"{self.PATH}/writes").get(timeout=TIMEOUT_SECONDS)))

    def leave_former_servers(self, wait_for_write: Callable[[], None]) -> None:
        """kazoo keeps its connection when the addresses change, and then tries the rest of the former ones first."""
        while self.zk._connection._socket.getpeername()[0] not in self.addresses():
            self.zk._connection._socket.shutdown(socket.SHUT_RDWR)
            wait_for_write()

    def has_its_session(self) -> bool:
        return self.sessions_lost == 0 and self.zk.exists(f"{self.PATH}/session") is not None

    def stop(self) -> None:
        super().stop()
        self.zk.stop()
        self.zk.close()


class JobReceiver(http.server.ThreadingHTTPServer):
    """Each run of the job asks for /TASK_ID here."""

    def __init__(self) -> None:
        runs: list[tuple[float, str]] = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                runs.append((time.time(), self.path[1:]))
                self.send_response_only(204)
                self.end_headers()

        super().__init__((OWN_ADDRESS, 0), Handler)
        self.runs = runs
        self.url = f"http://{OWN_ADDRESS}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self) -> None:
        self.shutdown()
        self.server_close()
