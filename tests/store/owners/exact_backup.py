"""make store-backup-check: the clients' znodes come back from a backup exactly, on new and on running stores."""
import contextlib
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Iterator

from kazoo.security import make_digest_acl

from lab import released
from lab.basics import wait_for
from lab.scenarios import expect, run, scenario
from lab.secure import SecureCluster
from store_sessions import session

PASSPHRASE = "a long enough passphrase\n"
CLOSED = [make_digest_acl("shop", "secret", all=True)]


@contextlib.contextmanager
def cluster(servers: int = 1) -> Iterator[tuple[SecureCluster, Any]]:
    options = ["--no-map", "--set=extendedTypesEnabled=true", "--set=enforceQuota=true",
               "--set=znode.container.checkIntervalMs=200"]
    with SecureCluster(servers, options=options) as c, session(c.zk(), c.ca, c.admin) as zk:
        yield c, zk


def paddock(c: SecureCluster, line: str, says: str = "", status: int = 0) -> None:
    done = c.run(*line.split(), "--password-file=-", "--timeout=60s", stdin=PASSPHRASE)
    said = done.stdout + done.stderr
    expect(f"paddock {line}, want {says!r}: {said}", (done.returncode, bool(re.search(says, said))), (status, True))


def tree(zk: Any, path: str) -> dict[str, Any]:
    zk.sync(path)
    nodes = {path: (*zk.get(path), zk.get_acls(path)[0])}
    for name in zk.get_children(path):
        nodes.update(tree(zk, f"{path}/{name}"))
    return nodes


def fill_queue(zk: Any, path: str, created: int, deleted: int) -> None:
    for name in [zk.create(f"{path}/n-", sequence=True, makepath=True) for _ in range(created)][:deleted]:
        zk.delete(name)


def next_number(zk: Any, path: str) -> int:
    return int(zk.create(f"{path}/n-", sequence=True)[-10:])


def admits(c: SecureCluster, seen_zxid: int) -> bool:
    with socket.create_connection(("127.0.0.1", c.port("server.1", "client_port")), 60) as s:
        s.sendall(struct.pack("!iiqiqi16s", 44, 0, seen_zxid, 10000, 0, 16, b""))
        with contextlib.suppress(ConnectionError):
            return bool(s.recv(1))
    return False


@scenario
def new_store_is_exact() -> None:
    with tempfile.NamedTemporaryFile() as file:
        with cluster() as (c, zk):
            fill_queue(zk, "/shop/queue", 10, 5)
            fill_queue(zk, "/shop/emptied", 3, 3)
            for name, data in (("null", None), ("queue-2", b"\0\xff"), ("größe" * 200, b""), ("big", bytes(900_000))):
                zk.create(f"/shop/{name}", data)
            zk.set("/shop/queue", b"changed")
            zk.set_acls("/shop/null", CLOSED)
            zk.set("/", b"the root")
            for line in ("create -c /shop/locks", "create /shop/locks/one", "create --ttl 1d /shop/lease",
                         "setquota -N 7 /shop/queue"):
                c.paddock("zk", *line.split())
            zk.create("/members/one", ephemeral=True, makepath=True)
            before = tree(zk, "/shop") | tree(zk, "/zookeeper/quota/shop")
            paddock(c, f"backup {file.name}", "(?s)none of the clients' znodes.*such as /members, ?/shop")
            paddock(c, f"restore {file.name} --path /shop", "made without --znodes", 1)
            paddock(c, f"backup {file.name} --znodes", "16 znodes")
            seen = zk.last_zxid + (500 << 32)  # The old cluster goes on electing leaders.
        with cluster(3) as (c, zk):
            expect("a client of the old cluster, before the restore", admits(c, seen), False)
            wait_for("the store to name it", lambda: f"client_zxid={seen:#x}" in c.log("server.1"))
            paddock(c, f"restore {file.name} --dry-run", "create +/shop/queue\n")
            expect("after a dry run", zk.exists("/shop"), None)
            paddock(c, f"restore {file.name}", "16 znodes")
            c.kill("server.1")
            paddock(c, f"restore {file.name} --path /shop", "server 1 is down", 1)
            c.up()
            wait_for("a client of the old cluster", lambda: admits(c, seen))
            for server in c.zk().split(","):
                with session(server, c.ca, c.admin) as one:
                    expect(f"the tree of {server}", tree(one, "/shop") | tree(one, "/zookeeper/quota/shop"), before)
            paddock(c, f"restore {file.name} --path /", "0 to create, 0 to overwrite, 0 to delete, 0 with counters")
            wait_for("the session", lambda: zk.connected)
            expect("the root and the ephemerals", (zk.get("/")[0], zk.get_children("/members")), (b"the root", []))
            expect("the next numbers", (next_number(zk, "/shop/queue"), next_number(zk, "/shop/emptied")), (10, 3))
            expect("beyond the quota", "uota" in c.run("zk", "create", "/shop/queue/more").stderr, True)
            zk.delete("/shop/locks/one")
            wait_for("the container to go", lambda: not zk.exists("/shop/locks"))


@scenario
def one_path_of_a_running_store() -> None:
    with tempfile.NamedTemporaryFile() as file, cluster() as (c, zk):
        fill_queue(zk, "/shop/queue", 4, 0)
        zk.create("/shop/config", b"good")
        zk.create("/shop-2/deep/leaf", b"old", makepath=True)
        paddock(c, f"backup {file.name} --znodes")
        fill_queue(zk, "/shop/queue", 20, 19)
        zk.delete("/shop/queue/n-0000000000")
        zk.set("/shop-2/deep/leaf", b"new")
        zk.create("/shop/later/member", ephemeral=True, makepath=True)
        bad, queue = zk.set("/shop/config", b"bad"), zk.exists("/shop/queue")
        events: list[Any] = []
        zk.get("/shop/config", events.append)
        zk.get_children("/shop/queue", events.append)

        restore = f"restore {file.name} --path"
        paddock(c, f"{restore} /shop/", "(?s)overwrite /shop/config.*1 to create, 1 to overwrite.*add --replace", 1)
        paddock(c, f"{restore} /sho", "has no znode /sho", 1)
        paddock(c, f"{restore} /paddock --replace", "has no znode", 1)
        expect("the events of refused restores", events, [])
        paddock(c, f"{restore} /shop --replace", "2 later ones to keep")
        wait_for("both watches", lambda: len(events) == 2)
        data, stat = zk.get("/shop/config")
        expect("the overwritten znode", (data, stat.version, stat.mzxid > bad.mzxid), (b"good", bad.version + 1, True))
        expect("the queue's version", zk.exists("/shop/queue").cversion, queue.cversion + 1)
        expect("a number that was not given out before", next_number(zk, "/shop/queue") >= 24, True)
        expect("another application", zk.get("/shop-2/deep/leaf")[0], b"new")

        paddock(c, f"{restore} /shop --replace --prune", "2 to delete")
        expect("what is left", (len(zk.get_children("/shop/queue")), zk.get_children("/shop/later")), (4, ["member"]))
        zk.delete("/shop-2", recursive=True)
        paddock(c, f"{restore} /shop-2/deep/leaf", "3 to create")
        zk.delete("/shop/config")
        zk.create("/shop/config", ephemeral=True)
        paddock(c, f"{restore} /shop --replace", "/shop/config is ephemeral", 1)


@contextlib.contextmanager
def released_server(c: SecureCluster) -> Iterator["subprocess.Popen[bytes]"]:
    """Runs version 0.2.0 in place of the stopped server 3."""
    with open(f"{c.dir}/server.3/log", "ab") as log, subprocess.Popen(
            [released.build(release="0.2.0") / "paddock-store", "server.3/zoo.cfg"], cwd=c.dir, stderr=log) as server:
        try:
            yield server
        finally:
            server.kill()


def tree_of_server_3(c: SecureCluster) -> dict[str, Any]:
    with session(c.zk().split(",")[2], c.ca, c.admin) as zk:
        return tree(zk, "/shop")


@scenario
def last_release_and_its_backups() -> None:
    old = released.build(release="0.2.0")
    with tempfile.NamedTemporaryFile() as export, tempfile.NamedTemporaryFile() as exact, cluster(3) as (c, zk):
        fill_queue(zk, "/shop/queue", 10, 5)
        fill_queue(zk, "/shop/emptied", 3, 3)
        zk.create("/shop/closed", b"\0\xff", acl=CLOSED)
        subprocess.run([old / "paddock", "backup", export.name, "--znodes", "--password-file=-"], env=c.env,
                       input=PASSPHRASE, text=True, check=True, stdout=subprocess.DEVNULL)
        zk.delete("/shop", recursive=True)
        paddock(c, f"restore {export.name}", "(?s)only data and ACLs.*lacks the znodes' sequence counters")
        zk.sync("/")
        expect("the closed znode", (zk.get("/shop/closed")[0], zk.get_acls("/shop/closed")[0]), (b"\0\xff", CLOSED))
        expect("the next number", next_number(zk, "/shop/queue"), 10)
        paddock(c, f"restore {export.name} --path /shop/emptied --advance-counters 1000", "1 with counters to raise")
        expect("the next number of the emptied znode", next_number(zk, "/shop/emptied"), 1000)

        tree_of_server_3(c)  # It has applied the restores, which the old version cannot do.
        c.kill("server.3", signal.SIGTERM)
        with released_server(c), session(c.zk().split(",")[2], c.ca, c.admin):
            wait_for("the cluster", lambda: c.run("backup", exact.name, "--znodes", "--password-file=-",
                                                  stdin=PASSPHRASE).returncode == 0, step=1)
            paddock(c, f"restore {exact.name} --path /shop", "upgrade it", 1)


@scenario
def last_release_never_skips_a_restore() -> None:
    with tempfile.NamedTemporaryFile() as file, cluster(3) as (c, zk):
        data = Path(c.dir, "server.3/data")
        fill_queue(zk, "/shop/queue", 3, 0)
        saved = tree(zk, "/shop")
        paddock(c, f"backup {file.name} --znodes")
        paddock(c, f"restore {file.name} --path /shop --dry-run")
        c.kill("server.3")
        with released_server(c):
            expect("the tree after a dry run and a downgrade", tree_of_server_3(c), saved)
        c.up()
        c.paddock("zk", "deleteall", "/shop")
        paddock(c, f"restore {file.name} --path /shop")
        expect("the restored tree", tree_of_server_3(c), saved)
        c.kill("server.3", signal.SIGTERM)
        with released_server(c):
            expect("the tree after a restore and a downgrade", tree_of_server_3(c), saved)

        for directory in (data / "log", *data.glob("state-[0-9]*")):
            shutil.rmtree(directory)
        (data / "state-current").unlink()
        with released_server(c) as server:
            wait_for("the server to stop at the restore in the leader's log", server.poll)
        expect("the cause in its log", "packed entry: format 2" in c.log("server.3"), True)
        c.up()
        expect("the tree after the upgrade", tree_of_server_3(c), saved)
        expect("signs of damage", list(data.glob("damage*")), [])


if __name__ == "__main__":
    sys.exit(run("store-backup"))
