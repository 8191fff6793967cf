"""Writes the stored state of Marathon, Metronome and Chronos.

The messages are built from field numbers here, without services/marathon/legacy/*.proto, so a wrong number in either
place fails a test.
"""
import base64
import datetime
import gzip
import io
import json
import struct
import tarfile
from typing import Any, Optional

from lab.web import Json

# The storage version that each release writes.
RELEASES = {"1.4": (1, 4, 13), "1.5": (1, 5, 12), "1.6": (1, 6, 0), "1.7": (17, 0, 0), "1.8": (18, 200, 0),
            "1.9": (19, 300, 0), "1.11": (110, 100, 0)}
# Their texts have a trailing zero, no fraction, and no seconds.
FIRST, SECOND, THIRD = 1614834367080, 1614834427000, 1614834480000
VERSION_NODE = "internal:storage:version"
Nodes = dict[str, bytes]


def varint(number: int) -> bytes:
    number &= (1 << 64) - 1
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, value: Any) -> bytes:
    if value is None:
        return b""
    if isinstance(value, list):
        return b"".join(field(number, item) for item in value)
    if isinstance(value, float):
        return varint(number << 3 | 1) + struct.pack("<d", value)
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    data = message(value) if isinstance(value, dict) else value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(data)) + bytes(data)


def message(fields: dict[int, Any]) -> bytes:
    """Encode {number: value}. A list is a repeated field, a dict a message, and None is absent."""
    return b"".join(field(number, value) for number, value in fields.items())


def envelope(name: str, value: bytes, compressed: bool = False) -> bytes:
    return message({1: name, 2: bytes(16), 3: gzip.compress(value) if compressed else value, 4: compressed or None})


def stamp(ms: int) -> str:
    """Return the time with three digits of fraction, as apps and instances have it."""
    time = datetime.datetime.fromtimestamp(ms // 1000, datetime.timezone.utc)
    return f"{time:%Y-%m-%dT%H:%M:%S}.{ms % 1000:03}Z"


def node_stamp(ms: int) -> str:
    return stamp(ms)[:-1].rstrip("0").rstrip(".") + "Z"


def backup_stamp(ms: int) -> str:
    return stamp(ms).replace(":00.000Z", "Z").replace(".000Z", "Z")


def safe(path: str) -> str:
    return path[1:].replace("/", "_")


def bucket(key: str) -> str:
    code = 0
    for c in key:
        code = (code * 31 + ord(c)) & 0xffffffff
    return f"{abs(code - (code >> 31 << 32)) % 16:x}"


def scalar(name: str, amount: float) -> dict[int, Any]:
    return {1: name, 2: 0, 3: {1: float(amount)}, 6: "*"}


def app(app_id: str, cmd: str, instances: int = 1, more: Optional[dict[int, Any]] = None) -> dict[int, Any]:
    """Return a ServiceDefinition without its version; `more` goes over its fields."""
    return {1: app_id, 2: {3: cmd, 6: True}, 3: instances, 8: "",
            4: [scalar("cpus", 0.1), scalar("mem", 32), scalar("disk", 0), scalar("gpus", 0)], **(more or {})}


class MarathonState:
    """The entries of one Marathon, which can be written as znodes or as a backup."""

    def __init__(self, release: str, framework_id: str, role: str) -> None:
        self.release, self.role = release, role
        self.storage_version = message(dict(zip((1, 2, 3, 4), (*RELEASES[release], 1))))
        self.entries: dict[tuple[str, str, int], bytes] = {("framework-id", "id", 0): message({1: framework_id})}
        self.members: dict[str, tuple[int, int]] = {}   # id -> the field of its group that lists it, and its version
        self.group_fields: dict[str, dict[int, Any]] = {}

    def since(self, release: str) -> bool:
        return list(RELEASES).index(self.release) >= list(RELEASES).index(release)

    def _add_service(self, category: str, path: str, version: int, value: bytes) -> None:
        self.entries[category, safe(path), 0] = self.entries[category, safe(path), version] = value
        self.members[path] = (6 if category == "apps" else 7, version)

    def add_app(self, fields: dict[int, Any], version: int = FIRST, configured_at: int = FIRST) -> None:
        """The version that is added last is the current one."""
        stored = {11: stamp(version), 23: version, 24: configured_at, 38: self.role if self.since("1.9") else None}
        self._add_service("apps", fields[1], version, message({**stored, **fields}))

    def add_pod(self, pod: Json, version: int = FIRST) -> None:
        stored = {**pod, "version": stamp(version), **({"role": self.role} if self.since("1.9") else {})}
        self._add_service("pods", pod["id"], version, json.dumps(stored).encode())

    def _condition(self, word: str) -> Any:
        return word if self.since("1.6") else {"str": word}

    def add_instance(self, instance_id: str, agent_id: str, tasks: dict[str, list[int]], version: int = FIRST,
                     condition: str = "Running", goal: str = "Running", reservation: Optional[Json] = None) -> None:
        """`tasks` maps each task's id to its host ports."""
        rack = base64.b64encode(message({1: "rack", 2: 3, 5: {1: "a"}})).decode()
        record: Json = {
            "instanceId": {"idString": instance_id}, "runSpecVersion": stamp(version), "tasksMap": {},
            "agentInfo": {"host": "127.0.0.1", "agentId": agent_id, "attributes": [rack]},
            "state": {"condition": self._condition(condition), "since": stamp(version)}}
        for task_id, ports in tasks.items():
            status = message({1: {1: task_id}, 2: 1 if condition == "Running" else 4, 5: {1: agent_id}})
            record["tasksMap"][task_id] = {"taskId": task_id, "runSpecVersion": stamp(version), "status": {
                "stagedAt": stamp(version), "startedAt": stamp(version + 900), "condition": self._condition(condition),
                "mesosStatus": base64.b64encode(status).decode(),
                "networkInfo": {"hostName": "127.0.0.1", "hostPorts": ports,
                                "ipAddresses": [{"ipAddress": "127.0.0.1", "protocol": "IPv4"}]}}}
        if reservation is not None:
            holder = record if self.since("1.6") else next(iter(record["tasksMap"].values()))
            holder["reservation"] = {k: v for k, v in reservation.items() if k != "id" or self.since("1.8")}
        if self.since("1.7"):
            record["state"]["goal"] = goal
        if self.since("1.9"):
            record["role"] = self.role
        self.entries["instance", instance_id, 0] = json.dumps(record).encode()

    def _group(self, path: str) -> dict[int, Any]:
        prefix = path.rstrip("/") + "/"
        below = {member: member[len(prefix):].split("/") for member in self.members if member.startswith(prefix)}
        group: dict[int, Any] = {1: safe(path), 2: node_stamp(THIRD), 6: [], 7: [], **self.group_fields.get(path, {})}
        group[4] = [self._group(prefix + name) for name in sorted({p[0] for p in below.values() if len(p) > 1})]
        for member in (member for member, parts in below.items() if len(parts) == 1):
            number, version = self.members[member]
            group[number].append({1: safe(member), 2: node_stamp(version)})
        return group

    def _all_entries(self) -> dict[tuple[str, str, int], bytes]:
        root = message(self._group("/"))
        return {("group", "root", 0): root, ("group", "root", THIRD): root, **self.entries}

    def znodes(self) -> Nodes:
        """Return the nodes by their paths below Marathon's --zk."""
        nodes = {f"state/{VERSION_NODE}": envelope(VERSION_NODE, self.storage_version)}
        for (category, key, version), value in self._all_entries().items():
            nodes[f"state/{category}/{bucket(key)}/{key}" + (f"/{node_stamp(version)}" if version else "")] = value
        return nodes

    def backup(self, form: int = tarfile.PAX_FORMAT) -> bytes:
        files = {f"{category}/versions/{key}/{backup_stamp(version)}" if version else f"{category}/items/{key}": value
                 for (category, key, version), value in self._all_entries().items() if value}
        files[f"{VERSION_NODE}/items/{VERSION_NODE}"] = self.storage_version
        out = io.BytesIO()
        with tarfile.open(fileobj=out, mode="w", format=form) as tar:
            for name, value in files.items():
                info = tarfile.TarInfo(name)
                info.size = len(value)
                tar.addfile(info, io.BytesIO(value))
        return out.getvalue()


def metronome_znodes(framework_id: str, values: dict[str, dict[int, Any]]) -> Nodes:
    """`values` are Metronome's own messages, by names such as job-specs/team.report. Every second is compressed."""
    nodes = {f"state/{name}": envelope(name, message(value), k % 2 == 1)
             for k, (name, value) in enumerate(values.items())}
    return {"state/framework-id/b/id": message({1: framework_id}), **nodes}


def chronos_znodes(framework_id: str, jobs: list[Json]) -> Nodes:
    nodes = {f"state/J_{job['name']}": envelope(f"J_{job['name']}", json.dumps(job).encode()) for job in jobs}
    return {"state/frameworkId": envelope("frameworkId", message({1: framework_id})), **nodes}
