#!/usr/bin/python3
"""make disks-check: servers on disks that are small or full, each disk a mount of its own.

    ONLY=foreign,log     scenarios whose name begins with one of these
    FS=tmpfs,ext4        on these file systems; also xfs and btrfs where their mkfs is installed

A full disk must cost nobody more than writes that need room: the server starts, serves reads, takes sessions and
deletes, and takes everything again once there is room, be it on the disk or inside the state's file.
Needs root: it makes a mount namespace.
"""
import os
import shutil
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Iterable
from typing import Any

from lab import wire
from lab.basics import Missing, NeverHappened, on_signals_exit, wait_for
from lab.ensemble import Ensemble, Server
from store.features.features import Broken, Client, expect

HERE = os.path.dirname(os.path.abspath(__file__))
MIB = 1 << 20
SCENARIOS: list[tuple[str, Callable[[str], None]]] = []
FULL = -1           # SystemError
LARGER = {"btrfs": 8}   # it needs more for itself
KEY = "0123456789abcdef0123456789abcdef"


def scenario(f: Callable[[str], None]) -> Callable[[str], None]:
    SCENARIOS.append((f.__name__.replace("_", "-"), f))
    return f


def run(*command: str) -> None:
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def mount(kind: str, folder: str, mib: int) -> None:
    """An empty file system of that size on the folder, which keeps what it held."""
    held = folder + ".held"
    shutil.move(folder, held) if os.path.isdir(folder) else os.mkdir(held)
    os.mkdir(folder)
    if kind == "tmpfs":
        run("mount", "-t", "tmpfs", "-o", f"size={mib}m", "none", folder)
    else:
        image = folder + ".image"
        mib *= LARGER.get(kind, 1)
        with open(image, "wb") as f:
            f.truncate(mib * MIB)
        options = {"ext4": ["-q", "-m", "0"], "xfs": ["-q", "--unsupported"], "btrfs": ["-q", "-m", "single"]}[kind]
        run(f"mkfs.{kind}", *options, image)
        run("mount", "-o", "loop", image, folder)
    for name in os.listdir(held):
        shutil.move(os.path.join(held, name), folder)
    os.rmdir(held)


def fill(folder: str, leave: int = 0) -> str:
    """A file of somebody else's that takes all room but `leave` bytes; its path."""
    path = os.path.join(folder, "somebody-elses")
    with open(path, "ab", buffering=0) as f:
        for size in (MIB, 65536, 4096):
            while True:
                st = os.statvfs(folder)
                if st.f_bavail * st.f_frsize < leave + size:
                    break
                try:
                    if f.write(b"\xa5" * size) < size:
                        break
                except OSError:
                    break
    return path


class Disks:
    """Servers whose dataDir, and dataLogDir if log_mib, are disks of their own."""

    def __init__(self, kind: str, count: int, data_mib: int, log_mib: int = 0,
                 settings: dict[str, Any] | None = None) -> None:
        self.cluster = Ensemble("ours", count, settings)
        self.mounted: list[str] = []
        for s in self.cluster.servers:
            self.mount(kind, self.data(s), data_mib)
            if log_mib:
                os.mkdir(self.log(s))
                self.mount(kind, self.log(s), log_mib)
                with open(os.path.join(s.folder, "zoo.cfg"), "a") as f:
                    f.write(f"dataLogDir={self.log(s)}\n")

    def mount(self, kind: str, folder: str, mib: int) -> None:
        mount(kind, folder, mib)
        self.mounted.append(folder)

    @staticmethod
    def data(server: Server) -> str:
        return os.path.join(server.folder, "data")

    @staticmethod
    def log(server: Server) -> str:
        return os.path.join(server.folder, "log")

    def __enter__(self) -> Ensemble:
        return self.cluster

    def __exit__(self, exc_type: type[BaseException] | None, *_: object) -> None:
        if exc_type is not None:
            self.cluster.print_logs()
        for s in self.cluster.servers:
            s.kill()
        for folder in self.mounted:
            run("umount", folder)
        self.cluster.close()


def delete(c: Client, path: str) -> int:
    return c.call(wire.DELETE, wire.text(path) + wire.int32(-1))[0]


def said(server: Server, event: str) -> list[str]:
    with open(server.log_path, errors="replace") as f:
        return [line for line in f if f" {event} " in line]


def write_until_refused(servers: list[Server], prefix: str, size: int, most: int) -> int:
    """How many nodes of so many bytes they took. A leader may hand over amid it."""
    n, c = 0, Client(servers[0], timeout=30000)
    while n < most:
        try:
            err = c.create(f"{prefix}{n}", b"x" * size)
        except wire.Closed:
            c = wait_for("a session", lambda: session(servers[n % len(servers)]))
            continue
        if err == FULL:
            c.close()
            return n
        if err not in (0, -110):
            raise Broken(f"create {prefix}{n}: {err}")
        n += 1
    raise Broken(f"{most * size >> 20} MiB of nodes on a disk that cannot hold them")


def refused(server: Server, path: str = "/refused") -> bool | None:
    """Whether it refuses a create now; the node is not left behind. None: nobody can say."""
    try:
        c = Client(server)
        err = c.create(path, b"y")
        if err == 0:
            expect("delete", delete(c, path), 0)
        c.close()
        return err == FULL
    except wire.Closed:
        return None


def takes(server: Server) -> bool:
    return refused(server) is False


def makes_room(server: Server, paths: Iterable[str]) -> None:
    """A new client deletes them, though nothing can be created. When another server leads, it connects again."""
    c, paths = Client(server), list(paths)
    end = time.monotonic() + 60
    while paths:
        try:
            err = delete(c, paths[-1])
            if err not in (0, -101):
                raise Broken(f"delete {paths[-1]}: {err}")
            paths.pop()
        except wire.Closed:
            if time.monotonic() > end:
                raise
            time.sleep(0.05)
            c = wait_for("a session", lambda: session(server))
    c.close()


def session(server: Server) -> Client | None:
    try:
        return Client(server)
    except (wire.Closed, OSError):
        return None


@scenario
def small(kind: str) -> None:
    """A small volume is enough to serve and to write."""
    for mib in (32, 64, 128, 1024):
        with Disks(kind, 1, mib) as cluster:
            server = cluster.start().servers[0]
            for i in range(50):
                c = Client(server)
                expect("a write", c.create(f"/a{i}", b"x" * 1000), 0)
                c.end()
            expect("refusals", said(server, "disk.low"), [])


@scenario
def written(kind: str) -> None:
    """Filled by its own clients: refused in time; deletes make room for others, though the file does not shrink."""
    with Disks(kind, 1, 64) as cluster:
        server = cluster.start().servers[0]
        count = write_until_refused([server], "/n", 20000, 4000)
        c = Client(server, timeout=60000)
        if count * 20000 < 16 * MIB:
            raise Broken(f"it refuses after {count * 20000 >> 20} MiB of 64")
        for i in range(count):
            expect("delete", delete(c, f"/n{i}"), 0)
        again, rounds = 0, 0
        while again < count / 2:   # room that a commit has yet to give back is refused for a moment
            wait_for(f"writes again behind {again} of {count} nodes", lambda: takes(server), 10)
            rounds += 1
            last = write_until_refused([server], f"/again{rounds}-", 20000, 4000)
            again += last
        server.kill()
        cluster.restart(server)
        c = Client(server)
        expect("the last one", c.exists(f"/again{rounds}-{last - 1}") if last else 0, 0)
        expect("none of the deleted", c.exists("/n0"), -101)
        c.end()


@scenario
def foreign(kind: str) -> None:
    """Filled to the last byte by somebody else, while it runs and before it starts."""
    with Disks(kind, 1, 64) as cluster:
        server = cluster.start().servers[0]
        c = Client(server, timeout=5000)
        for i in range(300):
            expect("create", c.create(f"/n{i}", b"x" * 5000), 0)
        expect("an ephemeral", c.create("/lock", b"", flags=1), 0)
        filler = fill(Disks.data(server))
        wait_for("refusal", lambda: refused(server), 5)
        makes_room(server, [f"/n{i}" for i in range(100)])
        server.kill()
        fill(Disks.data(server))
        cluster.restart(server)
        fill(Disks.data(server))
        wait_for("refusal", lambda: refused(server), 5)
        other = Client(server)
        expect("a read", other.get("/n100")[0], 0)
        wait_for("the ephemeral of a client that is gone to go", lambda: other.exists("/lock") == -101, 30)
        makes_room(server, [f"/n{i}" for i in range(100, 300)])
        server.stop()
        cluster.restart(server)
        expect("deleted", Client(server).exists("/n299"), -101)
        os.unlink(filler)
        wait_for("writes again", lambda: takes(server), 5)


@scenario
def quota(kind: str) -> None:
    """The disk says that there is room, and gives less: a quota that nobody tells of."""
    with Disks(kind, 1, 64) as cluster:
        server = cluster.servers[0]
        blind = os.path.join(cluster.folder, "blind.so")
        run("gcc", "-shared", "-fPIC", "-o", blind, os.path.join(HERE, "blind.c"))
        os.environ["LD_PRELOAD"] = blind
        try:
            cluster.start()
            count = write_until_refused([server], "/n", 20000, 4000)
            makes_room(server, [f"/n{i}" for i in range(count // 2)])
            wait_for("writes again", lambda: takes(server), 10)
            server.kill()
            cluster.restart(server)
            makes_room(server, [f"/n{i}" for i in range(count // 2, count)])
            wait_for("writes again", lambda: takes(server), 10)
        finally:
            del os.environ["LD_PRELOAD"]


@scenario
def many(kind: str) -> None:
    """A thousand deletes at once on a full disk, and a state of many pages."""
    with Disks(kind, 1, 128) as cluster:
        server = cluster.start().servers[0]
        c = Client(server, timeout=30000)
        count = 60000
        for i in range(count):
            c.send(wire.CREATE, wire.create_body(f"/node-{i * 7919 % count:06}", b"x" * 150, wire.WORLD, 0))
            if i >= 500:
                expect("create", c.reply()[0], 0)
        for i in range(500):
            expect("create", c.reply()[0], 0)
        filler = fill(Disks.data(server))
        write_until_refused([server], "/large", 50000, 1000)   # what the state's file has free inside is room
        for i in range(count):
            c.send(wire.DELETE, wire.text(f"/node-{i * 104729 % count:06}") + wire.int32(-1))
            if i >= 1000:
                expect("delete", c.reply(30)[0], 0)
        for i in range(1000):
            expect("delete", c.reply(30)[0], 0)
        server.kill()
        cluster.restart(server)
        expect("the last one", Client(server).exists(f"/node-{(count - 1) * 104729 % count:06}"), -101)
        os.unlink(filler)
        wait_for("writes again", lambda: takes(server), 5)


def ended(server: Server) -> int:
    """The status of a server that was started and ends by itself."""
    assert server.process is not None
    status: int = server.process.wait(10)
    server.process = None
    return status


@scenario
def log_moves(kind: str) -> None:
    """dataLogDir is given to a server that has data: the log follows, or the server says how to move it."""
    with Disks(kind, 1, 64) as cluster:
        server = cluster.start().servers[0]
        expect("create", Client(server).create("/old"), 0)
        config = os.path.join(server.folder, "zoo.cfg")
        os.mkdir(Disks.data(server) + "/version-2")     # as ZooKeeper's cleaning job leaves it
        for log in (Disks.data(server) + "/txlog", Disks.log(server)):
            server.stop()
            with open(config, "a") as f:
                f.write(f"dataLogDir={log}\n")
            if log == Disks.log(server):
                os.rename(Disks.data(server) + "/txlog/log", Disks.data(server) + "/log")
                server.start()
                expect("status", ended(server), 3)
                command = said(server, "node.start")[-1].split("move it there, ")[1].split('"')[0]
                subprocess.run(["sh", "-c", command], check=True)
            cluster.restart(server)
            expect("its data", Client(server).exists("/old"), 0)
        server.stop()
        with open(config) as f:
            right = f.read()
        with open(config, "w") as f:
            f.write(right + f"dataDir={Disks.log(server)}\ndataLogDir={Disks.data(server)}\n")
        server.start()
        expect("status with both swapped", ended(server), 3)
        with open(config, "w") as f:
            f.write(right)
        with open(Disks.data(server) + "/version-2/snapshot.1f", "w") as f:
            f.write("ZKSN")
        server.start()
        expect("status with a ZooKeeper's snapshot", ended(server), 3)


@scenario
def state_disk(kind: str) -> None:
    """The log has a disk of its own: that of the state counts, too."""
    with Disks(kind, 1, 64, 256) as cluster:
        server = cluster.start().servers[0]
        count = write_until_refused([server], "/n", 20000, 4000)
        expect("it says which disk", f"dir={Disks.data(server)} " in said(server, "disk.low")[-1], True)
        server.kill()
        fill(Disks.data(server))
        cluster.restart(server)
        makes_room(server, [f"/n{i}" for i in range(count)])
        wait_for("writes again", lambda: takes(server), 10)


@scenario
def log_disk(kind: str) -> None:
    """The log's disk is full, the state's is not."""
    with Disks(kind, 1, 256, 64) as cluster:
        server = cluster.start().servers[0]
        c = Client(server, timeout=30000)
        for i in range(3000):
            expect("create", c.create(f"/n{i}", b"x" * 2000), 0)
        filler = fill(Disks.log(server))
        wait_for("refusal", lambda: refused(server), 5)
        expect("it says which disk", f"dir={Disks.log(server)} " in said(server, "disk.low")[-1], True)
        makes_room(server, [f"/n{i}" for i in range(1500)])
        server.kill()
        cluster.restart(server)
        makes_room(server, [f"/n{i}" for i in range(1500, 3000)])
        os.unlink(filler)
        wait_for("writes again", lambda: takes(server), 5)


@scenario
def one_of_three(kind: str) -> None:
    """The leader's disk is full: another one leads, and clients of all three go on writing."""
    with Disks(kind, 3, 64, 64) as cluster:
        leader = cluster.start().leader()
        clients = [Client(s) for s in cluster.servers]
        expect("a write", clients[0].create("/before"), 0)
        fill(Disks.data(leader))
        wait_for("another leader", lambda: cluster.leader() is not leader, 10)
        for i, s in enumerate(cluster.servers):
            again = Client(s, session=clients[i].id, password=clients[i].password)
            expect("a write", again.create(f"/after{i}"), 0)
        leader.kill()
        cluster.restart(leader)
        wait_for("the full one to follow", lambda: Client(leader).exists("/after2") == 0, 10)


@scenario
def all_three(kind: str) -> None:
    """All are full, and started so."""
    with Disks(kind, 3, 64) as cluster:
        cluster.start()
        count = write_until_refused(cluster.servers, "/n", 20000, 4000)
        for s in cluster.servers:
            s.kill()
        for s in cluster.servers:
            fill(Disks.data(s))
        cluster.start()
        follower = cluster.followers()[0]
        write_until_refused([follower], "/more", 20000, 4000)
        makes_room(follower, [f"/n{i}" for i in range(count)])
        wait_for("writes again", lambda: takes(follower), 20)


def main() -> int:
    if os.environ.get("DISKS_INSIDE") is None:
        if os.geteuid() != 0:
            print("disks-check: only root can make a mount namespace")
            return 1
        os.environ["DISKS_INSIDE"] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable, *sys.argv])
    on_signals_exit()
    only = [x for x in os.environ.get("ONLY", "").split(",") if x]
    passed = failed = 0
    for kind in os.environ.get("FS", "tmpfs,ext4").split(","):
        for name, f in SCENARIOS:
            if only and not any(name.startswith(x) for x in only):
                continue
            begin = time.monotonic()
            try:
                f(kind)
                passed += 1
                print(f"ok {name} on {kind} ({time.monotonic() - begin:.1f} s)", flush=True)
            except (Broken, NeverHappened, Missing, wire.Closed, wire.Silence, OSError,
                    subprocess.CalledProcessError) as e:
                failed += 1
                where = traceback.extract_tb(e.__traceback__)
                line = [x for x in where if x.filename == os.path.abspath(__file__)][-1]
                print(f"FAILED {name} on {kind}, line {line.lineno}: {type(e).__name__}: {e}", flush=True)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
