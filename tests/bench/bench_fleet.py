"""make bench-fleet: what a control machine pays for simulated workers, at two sizes. SIZES=500,2000"""
import os
import statistics
import sys
import time
from typing import Callable

from lab import bench_page
from lab.basics import on_signals_exit
from lab.fleet import Fleet, new_fleet

SERVERS = ("paddock-node", "paddock-store", "paddock-marathon")
IDLE_SECONDS = 20
ROUNDS = 3


def cost_ms(fleet: Fleet, idle_share: float, change: Callable[[Fleet], None]) -> float:
    """Returns the servers' CPU time for one change, beyond what they need anyway."""
    costs = []
    for _ in range(ROUNDS):
        before, begun = fleet.cpu_seconds(*SERVERS), time.monotonic()
        change(fleet)
        costs.append(fleet.cpu_seconds(*SERVERS) - before - idle_share * (time.monotonic() - begun))
    return 1000 * statistics.median(costs)


def join_one(fleet: Fleet) -> None:
    events = fleet.order_all()["lease events"]
    fleet.grow(fleet.size + 1)
    fleet.control.site.wait("all to read the lease", lambda: fleet.order_all()["lease events"] - events >= fleet.size)


def measure(fleet: Fleet) -> dict[str, float]:
    before = fleet.cpu_seconds(*SERVERS)
    time.sleep(IDLE_SECONDS)
    idle_share = (fleet.cpu_seconds(*SERVERS) - before) / IDLE_SECONDS
    figures = {"CPU without a change, % of a core": 100 * idle_share,
               "a machine joins, and all read its lease, ms of CPU": cost_ms(fleet, idle_share, join_one),
               "a task with a VIP and a port is replaced, ms of CPU": cost_ms(fleet, idle_share, Fleet.restart_app)}
    begun = time.monotonic()
    fleet.control.run("systemctl restart paddock-node paddock-marathon")
    fleet.wait_in_sync()
    figures["`paddock-node` and the scheduler restart, s until all follow"] = time.monotonic() - begun
    return figures


def main() -> int:
    on_signals_exit()
    small, large = map(int, (os.environ.get("SIZES") or "500,2000").split(","))
    columns = []
    with new_fleet() as fleet:
        fleet.deploy()
        for size in (small, large):
            begun = time.monotonic()
            fleet.grow(size)
            print(f"{size} machines follow after {time.monotonic() - begun:.0f} s", flush=True)
            columns.append(measure(fleet))
            print(columns[-1], flush=True)
    rows = [f"| {name} | {at_small:,.0f} | {columns[1][name]:,.0f} | {columns[1][name] / at_small:.1f} |"
            for name, at_small in columns[0].items()]
    table = [f"| | {small:,} machines | {large:,} machines | growth |", "|---|--:|--:|--:|", *rows]
    print("\n".join(table))
    if not os.environ.get("SIZES"):
        bench_page.write_section("bench-fleet", [bench_page.measured_today(), "", *table])
    return 0


if __name__ == "__main__":
    sys.exit(main())
