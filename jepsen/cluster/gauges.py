"""What a cluster uses of its machines, and whether that levels off."""
import re
import statistics
from dataclasses import dataclass
from pathlib import Path
from typing import Iterator

from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError

from lab.machines import Machine, printed
from lab.reference import ReferenceCluster

MEMORY, DESCRIPTORS, DISK, FILES, ZNODES = "memory in KiB", "descriptors", "disk in KiB", "files", "znodes"
NOISE = {MEMORY: 256, DESCRIPTORS: 2, DISK: 256, FILES: 10, ZNODES: 10}  # A smaller rise is no growth,
NOISE_SHARE = 0.05                                                       # and neither is this share of the value.
AUDIT_TRAIL, BUCKETS = "/var/lib/paddock-gateway/audit", "hash buckets"
NOT_JUDGED = {AUDIT_TRAIL: "The audit trail is not judged, because its shortest retention is a day.",
              BUCKETS: "Hash buckets are not judged: a table of records has at most 4,096, and makes them as needed."}
Samples = list[tuple[float, int]]  # seconds after the start, and the value


@dataclass(frozen=True, order=True)
class Gauge:
    kind: str
    subject: str  # a daemon or a directory
    machine: str


def read_daemons(machine: Machine) -> Iterator[tuple[Gauge, int]]:
    for unit in machine.run("systemctl show -p Id,MainPID --state=running 'paddock-*.service'").split("\n\n"):
        name, pid = printed(unit, r"Id=(.*)\.service"), printed(unit, r"MainPID=(\d+)")
        process = Path(f"/proc/{machine.init_pid}/root/proc/{pid}")
        yield Gauge(MEMORY, name, machine.name), int(printed((process / "status").read_text(), r"RssAnon:\s+(\d+)"))
        yield Gauge(DESCRIPTORS, name, machine.name), len(list((process / "fd").iterdir()))


def read_directories(machine: Machine) -> Iterator[tuple[Gauge, int]]:
    """du counts a file only for the first directory that holds it. journald limits its own files."""
    for kind, flag in ((DISK, "-k"), (FILES, "--inodes")):
        # -x leaves out the containers' mounts, but on an overlay it would leave out all files. Files vanish meanwhile.
        sizes = machine.attempt(f"du -sx {flag} --exclude=/run/log /var/lib/paddock/*/ /run/ || true; "
                                f"du -s {flag} {AUDIT_TRAIL} /var/lib/paddock-*/").stdout
        for size, directory in re.findall(r"(?m)^(\d+)\t(.*?)/?$", sizes):
            yield Gauge(kind, directory, machine.name), int(size)


def count_buckets(zk: KazooClient, path: str) -> int:
    """Counts the directories PATH/all/XXX of the tables of records (recipes/records.h) at and below a znode."""
    try:
        children = zk.get_children(path)
    except NoNodeError:
        return 0
    if "all" in children:
        return int(zk.exists(f"{path}/all").numChildren)
    return sum(count_buckets(zk, f"{path}/{child}") for child in children)


def read_znodes(machine: Machine) -> Iterator[tuple[Gauge, int]]:
    buckets = 0
    for owner, path in (("master", "/mesos"), ("scheduler", "/marathon")):
        files = machine.root / "var/lib/paddock/security" / owner
        zk = KazooClient(machine.ip, timeout=40, use_ssl=True, ca=f"{files}/ca.pem", certfile=f"{files}/identity.pem",
                         keyfile=f"{files}/identity.pem")
        zk.start(120)
        buckets += count_buckets(zk, path)
        zk.stop()
        zk.close()
    total = int(printed(machine.run(f"echo srvr | busybox nc {machine.ip} 2181"), r"Node count: (\d+)"))
    yield Gauge(ZNODES, BUCKETS, machine.name), buckets
    yield Gauge(ZNODES, "others", machine.name), total - buckets


def read(cluster: ReferenceCluster) -> Iterator[tuple[Gauge, int]]:
    for machine in cluster.machines:
        yield from read_daemons(machine)
        yield from read_directories(machine)
    for machine in cluster.controls:
        yield from read_znodes(machine)


def growth(gauge: Gauge, samples: Samples) -> str:
    """Rule 7: returns a sentence if the median of the last quarter is above the peak of the second quarter."""
    values, quarter = [value for _, value in samples], len(samples) // 4
    if quarter == 0 or gauge.subject in NOT_JUDGED:
        return ""
    earlier, later = max(values[quarter:2 * quarter]), statistics.median_low(values[-quarter:])
    if later - earlier <= max(NOISE[gauge.kind], NOISE_SHARE * earlier):
        return ""
    return f"rule 7: {gauge.subject} on {gauge.machine} still grows: {gauge.kind} rose from {earlier} to {later}"
