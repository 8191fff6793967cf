"""A small known map in Weave Scope's format, and msgpack as Scope's probes write it.

    the internet ─► front (one) ─► store (one)          cron (one, no container) ─► 10.9.9.9, which no probe knows
                      └─ by a published port ─► pay (two) ─► the internet
"""
import datetime
import struct
from typing import Any

from lab.scope import App, Json, container, container_id, endpoint, process, report

FRONT, STORE, PAY = (container_id(name) for name in ("front", "store", "pay"))


def host_one() -> Json:
    return report(
        "one",
        container("front", "one", "shop/front", {"docker_label_team": "web", "docker_env_MODE": "fast",
                                                 "docker_container_command": "/bin/front --key=abc"},
                  metrics={"docker_cpu_total_usage": 85.5, "docker_memory_usage": 2 << 30}),
        container("store", "one", "shop/store", metrics={"docker_cpu_total_usage": 3, "docker_memory_usage": 1 << 20}),
        container("old", "one", "shop/store", {"docker_container_state": "exited"}),
        container("agent", "one", "tools/agent", {"docker_label_works.weave.role": "system"}),
        process(10, "one", "/bin/front --key=abc", "front"), process(11, "one", "/bin/store", "store"),
        process(12, "one", "/bin/cron"), process(13, "one", "/bin/idle"),
        endpoint("one;172.17.0.2;40001", "one", 10, ["one;172.17.0.3;6379"]),
        endpoint("one;172.17.0.2;40002", "one", 10, ["one;172.17.0.3;6379"]),
        endpoint("one;172.17.0.3;6379", "one", 11), endpoint("one;172.17.0.2;80", "one", 10),
        endpoint(";203.0.113.9;5000", calls=["one;172.17.0.2;80"]),
        endpoint("one;172.17.0.2;40003", "one", 10, [";10.0.0.2;8443"]),
        endpoint(";10.0.0.1;40003", "one", 10, [";10.0.0.2;8443"], copy_of="one;172.17.0.2;40003"),
        endpoint(";10.0.0.1;40004", "one", 12, [";10.9.9.9;25"]), networks=["10.0.0.1/24", "172.17.0.1/16"])


def host_two() -> Json:
    """Its container has the same address as `front` has on the other host."""
    return report(
        "two", container("pay", "two", "shop/store", {"docker_label_team": "money"}),
        process(10, "two", "/bin/store", "pay"), endpoint("two;172.17.0.2;443", "two", 10),
        endpoint(";10.0.0.2;8443", "two", 10, copy_of="two;172.17.0.2;443"),
        endpoint("two;172.17.0.2;40001", "two", 10, [";2001:db8::7;443"]), networks=["10.0.0.2/24", "172.17.0.1/16"])


def shop_app() -> App:
    return App("--silent_after=1hrs")


def fill(app: App) -> None:
    app.post(host_one(), "p1")
    app.post(host_two(), "p2")


def msgpack(value: Any, key: str = "") -> bytes:
    if isinstance(value, dict):
        return struct.pack("!BI", 0xdf, len(value)) + b"".join(msgpack(k) + msgpack(v, k) for k, v in value.items())
    if isinstance(value, list):
        return struct.pack("!BI", 0xdd, len(value)) + b"".join(msgpack(v) for v in value)
    if isinstance(value, str) and key in ("timestamp", "date"):
        at = datetime.datetime.fromisoformat(value)
        return struct.pack("!BBqih", 0xaf, 1, int(at.timestamp()) + 62135596800, at.microsecond * 1000, -1)
    if isinstance(value, str):
        data = value.encode(errors="surrogateescape")
        return struct.pack("!BI", 0xdb, len(data)) + data
    return struct.pack("!Bq", 0xd3, value) if isinstance(value, int) else struct.pack("!Bd", 0xcb, value)
