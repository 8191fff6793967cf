#!/usr/bin/python3
"""make upgrade-check: from the released version to this one, with data and under load.

    data      what one server and three wrote, with kill -9 at the end, opens whole in this version
    rolling   three servers under writing clients become this version, one after the other; each mixed stage serves, no
              acknowledged write and no session is lost; then one of them goes back to the released version
    migrate   a migration is refused until the last server is of this version
    logins    so are more than 64 identities on a connection; then a thousand count, also while a server is down
    journal   a server is killed during a divided commit; the released version never serves that state, and this one
              opens it whole

ONLY=data runs one. After a normal stop both versions have the same formats, so a server may go back.
OLD=FOLDER names a build of the released version; without it tests/store/upgrade/old makes one.
"""
import logging
import os
import shutil
import subprocess
import sys
import threading
import time
from typing import Any

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException, NoNodeError
from kazoo.security import make_digest_acl

from lab import control, wire
from lab.basics import BUILD, on_signals_exit, wait_for
from lab.ensemble import COMMANDS, Ensemble, Server
from lab.load import bench, bench_start

HERE = os.path.dirname(os.path.abspath(__file__))
SESSION_S = 40.0
SETTINGS = {"tickTime": 2000, "skipACL": "no"}
LOGIN = "digest", "owner:secret"
Dump = dict[str, tuple[bytes, Any, Any]]


class Failed(Exception):
    """The upgrade lost or changed something; the text says what."""


def command(config_path: str) -> list[str]:
    """Each server runs what its folder's `program` names, so that a cluster may be of two versions."""
    with open(os.path.join(os.path.dirname(config_path), "program"), encoding="utf-8") as f:
        return [f.read(), config_path]


COMMANDS["mixed"] = command


def use(server: Server, build: str) -> None:
    with open(os.path.join(server.folder, "program"), "w", encoding="utf-8") as f:
        f.write(os.path.join(build, "paddock-store"))


def connect(hosts: str) -> KazooClient:
    client = KazooClient(hosts=hosts, timeout=SESSION_S, auth_data=[LOGIN], randomize_hosts=False,
                         connection_retry={"max_tries": -1, "delay": 0.05, "max_delay": 0.5})
    client.start(30)
    return client


def dump(client: KazooClient, path: str = "/") -> Dump:
    """Every node with its data, the whole stat and its access list."""
    found: Dump = {}
    data, stat = client.get(path)
    acl = None if path == "/zookeeper/config" else client.get_acls(path)[0]
    found[path] = data, stat, acl
    for child in sorted(client.get_children(path)):
        found.update(dump(client, f"{path.rstrip('/')}/{child}"))
    return found


def compare(before: Dump, after: Dump, what: str) -> None:
    for path in sorted(before.keys() | after.keys()):
        if before.get(path) != after.get(path):
            raise Failed(f"{what}: {path} was {str(before.get(path))[:300]}\n  and is {str(after.get(path))[:300]}")


def fill(client: KazooClient, old: str, host: str) -> None:
    """One of each kind of thing that a tree can hold."""
    def zk(*args: str) -> None:
        subprocess.run([os.path.join(old, "paddock"), "zk", *args, "--server", host], check=True, capture_output=True)

    client.create("/plain", b"value")
    client.create("/empty", b"")
    for size in (1, 4000, 70_000, 1_000_000):
        client.create(f"/large-{size}", bytes(range(256)) * (size // 256) + b"x" * (size % 256))
    for i in range(300):
        client.create("/many/n-", str(i).encode(), sequence=True, makepath=True)
    for i in range(20):
        client.set("/plain", f"version {i}".encode())
    client.create("/secret", b"hidden", acl=[make_digest_acl("owner", "secret", all=True)])
    client.create("/quota/a", b"12345", makepath=True)
    client.create("/zookeeper/quota/quota/zookeeper_limits", b"count=1000,bytes=100000", makepath=True)
    client.create("/zookeeper/quota/quota/zookeeper_stats", b"count=2,bytes=5")
    zk("create", "--container", "/container")
    client.create("/container/child", b"keeps it")
    zk("create", "--ttl", "86400000", "/with-ttl", "a day")
    client.create("/session", b"mine", ephemeral=True)
    for i in range(50):
        client.delete(f"/many/n-{i * 3:010d}")


def check_data(old: str, count: int) -> str:
    with Ensemble("mixed", count, SETTINGS) as cluster:
        for server in cluster.servers:
            use(server, old)
        cluster.start()
        client = connect(cluster.hosts())
        fill(client, old, cluster.hosts())
        client.sync("/")
        before = dump(client)
        for i in range(500):        # what only the log has
            client.create(f"/tail-{i}", b"tail")
        client.sync("/")
        before = dump(client)
        for server in cluster.servers:
            server.kill()
        for server in cluster.servers:
            use(server, BUILD)
        cluster.start()
        client_id: tuple[int, bytes] = wait_for("the client's return", lambda: client.client_id, 30)
        session = client_id[0]
        for server in cluster.servers:
            reader = connect(server.host)
            reader.sync("/")
            compare(before, dump(reader), f"server {server.number} of {count}")
            reader.stop()
        client.create("/after", b"it goes on")
        if client.exists("/session").ephemeralOwner != session:
            raise Failed("the session is another one")
        client.stop()
        return f"{len(before)} nodes with data, stats and access lists"


class Writer(threading.Thread):
    """A client that creates nodes without pause, and knows which ones were acknowledged."""

    def __init__(self, hosts: str, name: str) -> None:
        super().__init__(daemon=True)
        self.name = name
        self.acknowledged: list[str] = []
        self.lost = self.done = False
        self.client = connect(hosts)
        self.client.add_listener(self.heard)
        self.client.create(f"/alive-{name}", ephemeral=True)
        self.client.create(f"/{name}")

    def heard(self, state: str) -> None:
        self.lost = self.lost or state == KazooState.LOST

    def run(self) -> None:
        number = 0
        while not self.done:
            path = f"/{self.name}/{number}"
            number += 1
            try:
                self.client.create(path, path.encode())
            except KazooException:
                continue        # unknown outcome: it may be there or not
            self.acknowledged.append(path)

    def moves(self) -> None:
        """Returns when ten more writes were acknowledged."""
        want = len(self.acknowledged) + 10
        wait_for(f"writes of {self.name}", lambda: len(self.acknowledged) >= want, 30)


def check_rolling(old: str) -> str:
    with Ensemble("mixed", 3, SETTINGS) as cluster:
        for server in cluster.servers:
            use(server, old)
        cluster.start()
        writers = [Writer(cluster.hosts(i), f"w{i}") for i in range(3)]
        for writer in writers:
            writer.start()
        first = cluster.servers[0]
        steps = [*((server, BUILD) for server in cluster.servers), (first, old), (first, BUILD)]
        for server, build in steps:
            for writer in writers:
                writer.moves()
            server.stop()
            use(server, build)
            for writer in writers:      # two of three serve meanwhile
                writer.moves()
            cluster.restart(server)
        for writer in writers:
            writer.moves()
            writer.done = True
            writer.join(30)
        for server in cluster.servers:
            reader = connect(server.host)
            reader.sync("/")
            for writer in writers:
                there = set(reader.get_children(f"/{writer.name}"))
                missing = [p for p in writer.acknowledged if p.rsplit("/", 1)[1] not in there]
                if missing:
                    raise Failed(f"server {server.number} lacks {len(missing)} acknowledged writes, first {missing[0]}")
                try:
                    owner = reader.get(f"/alive-{writer.name}")[1].ephemeralOwner
                except NoNodeError:
                    owner = None
                if writer.lost or owner != writer.client.client_id[0]:
                    raise Failed(f"the session of {writer.name} was lost")
            reader.stop()
        total = sum(len(w.acknowledged) for w in writers)
        for writer in writers:
            writer.client.stop()
        return f"{total} acknowledged writes in {len(steps)} restarts, none lost, no session lost"


def check_migrate(old: str) -> str:
    with Ensemble("mixed", 3, SETTINGS) as cluster:
        last = cluster.servers[-1]
        for server in cluster.servers:
            use(server, old if server is last else BUILD)
        try:
            control.ask(cluster.start(), control.RAISE_EPOCH, wire.int64(50 << 32))
            raise Failed("an entry was written that server 3 does not know")
        except control.Refused as e:
            refusal = str(e)
        last.stop()
        use(last, BUILD)
        cluster.restart(last)
        if "server 3" not in refusal or control.ask(cluster, control.RAISE_EPOCH, wire.int64(50 << 32)).zxid < 51 << 32:
            raise Failed(f"the epoch is not raised after {refusal!r}")
        return "refused, then taken"


def writes_with_logins(server: Server, count: int) -> bool:
    """Logs in `count` times, then writes a node that only the last login may write. False: a login was refused."""
    conn = wire.Connection(server.client_port, 30)

    def call(xid: int, code: int, body: bytes) -> int:
        conn.send(wire.frame(wire.request(xid, code, body)))
        return int(wire.header(conn.receive())[2])

    owner = connect(server.host)
    try:
        path = owner.create("/login-", sequence=True, acl=[make_digest_acl(f"user{count - 1}", "x", all=True)])
        conn.send(wire.frame(wire.connect_request(int(SESSION_S * 1000), 0, bytes(16))))
        conn.receive()
        for n in range(count):
            if call(wire.XID_AUTH, wire.AUTH, wire.int32(0) + wire.text("digest") + wire.text(f"user{n}:x")) != 0:
                return False
        if call(1, wire.SET_DATA, wire.text(path) + wire.buffer(b"1") + wire.int32(-1)) != 0:
            raise Failed(f"the last of {count} logins does not count on server {server.number}")
        return True
    finally:
        conn.close()
        owner.stop()


def expect_logins(server: Server, count: int, taken: bool) -> None:
    def holds() -> bool:
        try:
            return writes_with_logins(server, count) == taken
        except (KazooException, OSError, wire.Closed):      # an election closes connections
            return False

    wait_for(f"{count} logins {'taken' if taken else 'refused'} on server {server.number}", holds, 60)


def check_logins(old: str) -> str:
    with Ensemble("mixed", 3, SETTINGS) as cluster:
        first, _, last = cluster.servers
        for server in cluster.servers:
            use(server, old if server is last else BUILD)
        cluster.start()
        expect_logins(first, 63, True)      # its address is one more identity
        expect_logins(first, 64, False)
        last.stop()
        expect_logins(first, 64, False)
        use(last, BUILD)
        cluster.restart(last)
        for server in cluster.servers:
            expect_logins(server, 1000, True)
        last.stop()
        expect_logins(first, 1000, True)
        return "64 identities, then 1000"


def kill_during_a_divided_commit(cluster: Ensemble, server: Server, spread: list[object]) -> None:
    """Kills the server under load until its state has a journal, which a start of a copy shows."""
    data = os.path.join(server.folder, "data")

    def journals() -> int:
        with open(server.log_path, encoding="utf-8") as log:
            return log.read().count("state.journal")

    def wait_for_a_write() -> None:
        before = os.stat(state).st_mtime_ns
        wait_for("a commit", lambda: os.stat(state).st_mtime_ns != before, 60, 0.005)

    def has_journal() -> bool:
        load = bench_start(cluster, "set", *spread, "-t", "1h", "--reconnect")
        try:
            for _ in range(3):  # transactions
                wait_for_a_write()
            server.kill()
        finally:
            load.kill()
            load.communicate()
        shutil.copytree(data, f"{data}.killed")
        before = journals()
        cluster.restart(server)
        if journals() == before:
            shutil.rmtree(f"{data}.killed")
        return journals() > before

    state = os.path.join(data, "state-1", "data.mdb")
    if not any(has_journal() for _ in range(50)):
        raise Failed("no kill has hit a divided commit")


def check_journal(old: str, count: int) -> str:
    nodes = 20_000
    spread: list[object] = ["--filled", "--keys", nodes, "-c", 8, "-p", 16]
    settings: dict[str, object] = {**SETTINGS, "paddock.commitPagesBytes": "1MiB"}
    with Ensemble("mixed", count, settings) as cluster:
        server = cluster.servers[0]
        for each in cluster.servers:
            use(each, BUILD)
        bench(cluster.start(), "fill", "-n", nodes, "-c", 8, "-p", 16)
        kill_during_a_divided_commit(cluster, server, spread)
        server.kill()
        shutil.rmtree(os.path.join(server.folder, "data"))
        os.rename(os.path.join(server.folder, "data.killed"), os.path.join(server.folder, "data"))
        use(server, old)
        server.start()
        if count == 1:
            wait_for("the released version to refuse the state", lambda: not server.running, 30)
            use(server, BUILD)
            server.start()
        cluster.wait_ready()
        if count > 1 and not any(name.startswith("damaged-") for name in os.listdir(f"{server.folder}/data")):
            raise Failed("the released version serves a half-written state")
        bench(cluster, "verify", "-n", nodes, "-c", 8, "-p", 16, servers=[server])
        return "refused, then opened by this version" if count == 1 else "fetched anew by the released version"


def main() -> int:
    on_signals_exit()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)       # what it loses here it shall lose
    old = os.environ.get("OLD", "")
    if not old:
        made = subprocess.run([os.path.join(HERE, "old")], stdout=subprocess.PIPE, text=True)
        if made.returncode != 0:
            print("NOT RUN: no history to upgrade from" if made.returncode == 77 else "FAILED: it does not build")
            return made.returncode
        old = made.stdout.strip()
    checks = {"data": [("one server", lambda: check_data(old, 1)), ("three servers", lambda: check_data(old, 3))],
              "rolling": [("one after the other", lambda: check_rolling(old))],
              "migrate": [("with an old server", lambda: check_migrate(old))],
              "logins": [("with an old server", lambda: check_logins(old))],
              "journal": [("one server", lambda: check_journal(old, 1)),
                          ("three servers", lambda: check_journal(old, 3))]}
    passed = failed = 0
    for kind in os.environ.get("ONLY", "data,rolling,migrate,logins,journal").split(","):
        for name, check in checks[kind]:
            begun = time.monotonic()
            try:
                print(f"  {kind}, {name}: {check()}; {time.monotonic() - begun:.0f} s", flush=True)
                passed += 1
            except Exception as e:      # every kind of end is a finding, and the next check still runs
                print(f"FAILED: {kind}, {name}: {type(e).__name__}: {e}", flush=True)
                failed += 1
    print(f"{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
