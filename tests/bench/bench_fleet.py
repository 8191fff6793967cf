"""make bench-fleet: what a control machine pays for simulated workers, at two sizes. SIZES=500,2000

A second table compares a replaced task with the last release, at the larger size; ONLY=released measures only that. One
cluster runs each version's scheduler in turn, and its workers behave like the daemons of that version. They follow
only the scheduler, because the other connections add nothing to this cost but noise.
"""
import math
import os
import statistics
import sys
import time
from typing import Callable

from lab import bench_page, released
from lab.basics import on_signals_exit
from lab.fleet import Fleet, new_fleet

SERVERS = ("paddock-node", "paddock-store", "paddock-marathon")
IDLE_SECONDS = 20
ROUNDS = 3
COMPARED_ROUNDS = 5
DRAIN_SECONDS = 150
KEEP_ALIVE_SECONDS = 10     # the scheduler writes to every stream so often
COUNTERS = ("events", "requests", "reports", "handshakes")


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


def watch(fleet: Fleet, change: Callable[[Fleet], None]) -> dict[str, float]:
    """Returns what a change uses, with the CPU time for a whole number of the scheduler's keep-alive periods."""
    before, counts, begun = fleet.cpu_seconds(*SERVERS), fleet.order_all(), time.monotonic()
    change(fleet)
    seconds = math.ceil((time.monotonic() - begun) / KEEP_ALIVE_SECONDS) * KEEP_ALIVE_SECONDS
    time.sleep(max(0, begun + seconds - time.monotonic()))
    counts = fleet.order_all() - counts
    used = {"cpu": fleet.cpu_seconds(*SERVERS) - before, "seconds": seconds,
            **{name: counts[name] / fleet.size for name in COUNTERS}}
    print("   ", {name: round(value, 3) for name, value in used.items()}, flush=True)
    return used


def measure_replacements(fleet: Fleet) -> dict[str, float]:
    fleet.restart_app()     # opens the connections for requests, which a daemon closes after 15 s without one
    rounds = [watch(fleet, Fleet.restart_app) for _ in range(COMPARED_ROUNDS)]
    idle = watch(fleet, lambda fleet: time.sleep(IDLE_SECONDS - 1))

    def milliseconds(used: dict[str, float]) -> float:
        return 1000 * (used["cpu"] - idle["cpu"] * used["seconds"] / idle["seconds"])

    median = sorted(rounds, key=milliseconds)[COMPARED_ROUNDS // 2]
    return {"a task is replaced, ms of CPU": milliseconds(median),
            **{f"{name} for each machine": median[name] for name in COUNTERS}}


def compare_with_release(size: int) -> list[str]:
    program = released.optimised("paddock-marathon")
    with new_fleet(f"marathon.drain_timeout={DRAIN_SECONDS}secs") as fleet:
        fleet.control.run("systemctl mask --runtime --now paddock-probe paddock-scope")  # they list all connections
        fleet.deploy()
        fleet.grow(size, "feeds")
        now = measure_replacements(fleet)
        print(now, flush=True)
        fleet.use_scheduler(program)
        before = measure_replacements(fleet)
    return [f"| {size:,} machines | {released.LAST} | this version |", "|---|--:|--:|",
            *(f"| {name} | {before[name]:,.1f} | {now[name]:,.1f} |" for name in now)]


def compare_sizes(small: int, large: int) -> list[str]:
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
    return [f"| | {small:,} machines | {large:,} machines | growth |", "|---|--:|--:|--:|", *rows]


def main() -> int:
    on_signals_exit()
    small, large = map(int, (os.environ.get("SIZES") or "500,2000").split(","))
    is_whole = os.environ.get("ONLY") != "released"
    table = [*compare_sizes(small, large), ""] if is_whole else []
    table += compare_with_release(large)
    print("\n".join(table))
    if is_whole and not os.environ.get("SIZES"):
        bench_page.write_section("bench-fleet", [bench_page.measured_today(), "", *table])
    return 0


if __name__ == "__main__":
    sys.exit(main())
