"""make bench-idle: what a secure cluster without apps costs on each machine, over DURATION=120 seconds."""
import collections
import contextlib
import os
import sys
import time
from pathlib import Path
from typing import NamedTuple

from lab.basics import on_signals_exit
from lab.machines import Machine, new_site

SECTOR_BYTES = 512
DAY_SECONDS = 86400


class Usage(NamedTuple):
    cpu_ns: collections.Counter[str]    # by program; the children that have ended count for their parent
    wake_ups: collections.Counter[str]
    pss_kib: collections.Counter[str]
    dirtied_bytes: collections.Counter[str]     # of files, without the file system's journal
    written_bytes: int


def written_bytes(machine: Machine) -> int:
    device = machine.disk.place.stat().st_dev
    return SECTOR_BYTES * int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6])


def usage_of(machine: Machine) -> Usage:
    usage = Usage(collections.Counter(), collections.Counter(), collections.Counter(), collections.Counter(),
                  written_bytes(machine))
    for process in Path(f"/proc/{machine.init_pid}/root/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            name = (process / "comm").read_text().strip()
            children_ticks = sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[13:15]))
            usage.cpu_ns[name] += children_ticks * 10**9 // os.sysconf("SC_CLK_TCK")
            for thread in process.glob("task/*"):
                running_ns, _, slices = map(int, (thread / "schedstat").read_text().split())
                usage.cpu_ns[name] += running_ns
                usage.wake_ups[name] += slices
            usage.pss_kib[name] += int((process / "smaps_rollup").read_text().partition("\nPss:")[2].split()[0])
            usage.dirtied_bytes[name] += int((process / "io").read_text().partition("\nwrite_bytes:")[2].split()[0])
    return usage


def show(title: str, before: Usage, after: Usage, seconds: float) -> None:
    cpu_ns, wake_ups = after.cpu_ns - before.cpu_ns, after.wake_ups - before.wake_ups
    rows = [(name, ns, wake_ups[name], after.pss_kib[name]) for name, ns in cpu_ns.most_common()]
    print(f"\n{title:<24}{'% of a core':>12}{'wake-ups/s':>12}{'PSS MiB':>9}")
    for name, ns, count, kib in (*rows, ("all", cpu_ns.total(), wake_ups.total(), after.pss_kib.total())):
        print(f"  {name:<22}{ns / seconds / 1e7:>12.2f}{count / seconds:>12.1f}{kib / 1024:>9.1f}")
    written_mib = (after.written_bytes - before.written_bytes) / 2**20
    print(f"  disk writes: {written_mib / seconds * DAY_SECONDS:.0f} MiB a day")
    for name, count in (after.dirtied_bytes - before.dirtied_bytes).most_common():
        print(f"    by {name}: {count / 2**20 / seconds * DAY_SECONDS:.0f}")


def main() -> int:
    on_signals_exit()
    with new_site() as site:
        first, *_ = site.cluster(3)
        worker = site.add()
        worker.install()
        worker.join(first, "worker")
        first.wait_says("paddock status", "")
        print("The cluster is healthy. Measuring begins after its first daily backup, in two minutes.", flush=True)
        for machine in site.machines[:-1]:
            machine.wait_says("ls /var/lib/paddock-backups/*.backup && ! systemctl is-active paddock-node-backups", "")
        for machine in site.machines:
            machine.disk.sync()
        before, begun = [usage_of(machine) for machine in site.machines], time.monotonic()
        time.sleep(int(os.environ.get("DURATION") or 120))
        after, seconds = [usage_of(machine) for machine in site.machines], time.monotonic() - begun
        for machine, *usages in zip(site.machines, before, after):
            show(f"{machine.name}, {'a worker' if machine is worker else 'both roles'}", usages[0], usages[1], seconds)
        first.run("paddock status")
    return 0


if __name__ == "__main__":
    sys.exit(main())
