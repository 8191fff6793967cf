"""What a cluster uses of its machines, and whether that levels off."""
import re
import statistics
from dataclasses import dataclass
from pathlib import Path
from typing import Iterator

from lab.machines import Machine, printed
from lab.reference import ReferenceCluster

MEMORY, DESCRIPTORS, DISK, FILES, ZNODES = "memory in KiB", "descriptors", "disk in KiB", "files", "znodes"
NOISE = {MEMORY: 256, DESCRIPTORS: 2, DISK: 256, FILES: 10, ZNODES: 10}  # A smaller rise is no growth,
NOISE_SHARE = 0.05                                                       # and neither is this share of the value.
AUDIT_TRAIL = "/var/lib/paddock-gateway/audit"  # It is not judged, because its shortest retention is a day.
DIRECTORIES = f"{AUDIT_TRAIL}* /var/lib/paddock/*/ /var/lib/paddock-*/ /run/"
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
        sizes = machine.attempt(f"du -sx {flag} --exclude=/run/log {DIRECTORIES}").stdout  # Files vanish meanwhile.
        for size, directory in re.findall(r"(?m)^(\d+)\t(.*?)/?$", sizes):
            yield Gauge(kind, directory, machine.name), int(size)


def read(cluster: ReferenceCluster) -> Iterator[tuple[Gauge, int]]:
    for machine in cluster.machines:
        yield from read_daemons(machine)
        yield from read_directories(machine)
    for machine in cluster.controls:
        facts = machine.run(f"echo srvr | busybox nc {machine.ip} 2181")
        yield Gauge(ZNODES, "paddock-store", machine.name), int(printed(facts, r"Node count: (\d+)"))


def growth(gauge: Gauge, samples: Samples) -> str:
    """Rule 7: returns a sentence if the median of the last quarter is above the peak of the second quarter."""
    values, quarter = [value for _, value in samples], len(samples) // 4
    if quarter == 0 or gauge.subject == AUDIT_TRAIL:
        return ""
    earlier, later = max(values[quarter:2 * quarter]), statistics.median_low(values[-quarter:])
    if later - earlier <= max(NOISE[gauge.kind], NOISE_SHARE * earlier):
        return ""
    return f"rule 7: {gauge.subject} on {gauge.machine} still grows: {gauge.kind} rose from {earlier} to {later}"
