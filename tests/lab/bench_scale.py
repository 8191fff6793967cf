"""Sizes and measurements that the benchmarks of master, scheduler and site share. PERCENT=10 runs a tenth."""
import os
from typing import Any

from lab.daemon import Daemon

PERCENT = int(os.environ.get("PERCENT", "100"))
PATIENCE_SECONDS = 900


def scaled(size: int) -> int:
    return max(size * PERCENT // 100, 1)


def stat(server: Any) -> list[str]:
    with open(f"/proc/{server.process.pid}/stat", encoding="ascii") as f:
        return f.read().rpartition(")")[2].split()


def cpu_seconds(*servers: Any) -> float:
    return sum(int(ticks) for server in servers for ticks in stat(server)[11:13]) / os.sysconf("SC_CLK_TCK")


def rss_mib(server: Daemon) -> int:
    return int(stat(server)[21]) * os.sysconf("SC_PAGE_SIZE") >> 20
