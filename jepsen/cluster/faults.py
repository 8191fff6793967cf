"""The faults of a schedule, on the machines of the reference cluster. Each lasts as long as its `with` block."""
import contextlib
import os
import subprocess
from typing import Callable, ContextManager, Iterator

from lab import clocks
from lab.basics import Missing
from lab.machines import Machine
from schedule import SLOW_WRITES_PER_SECOND, Event

LOSS_PERCENT = 20
TASK_PORTS = "31000-32000"
MEMORY_LEFT_BYTES = 128 << 20


def prepare(machine: Machine) -> None:
    """Gives the daemons of a bare machine a clock that can be wrong, and the planted defect that PK_MUTANT names."""
    clocks.prepare(machine)
    set_environment(machine, os.environ.get("PK_MUTANT", ""))


def set_environment(machine: Machine, mutant: str) -> None:
    machine.write("/etc/systemd/system/paddock-.service.d/jepsen.conf", f"[Service]\nEnvironment=PK_MUTANT={mutant}\n")


@contextlib.contextmanager
def kill(machine: Machine, event: Event) -> Iterator[None]:
    machine.site.expect_exit(f"paddock-{event.detail}", result="signal")
    machine.attempt(f"systemctl kill --kill-whom=main --signal=KILL paddock-{event.detail}")  # It may be restarting.
    yield


def allow_watchdog(machine: Machine, event: Event) -> None:
    if event.seconds >= 15:  # systemd's watchdog may end a daemon that stood still for so long.
        machine.site.expect_exit("paddock-", result="watchdog")


@contextlib.contextmanager
def freeze(machine: Machine, event: Event) -> Iterator[None]:
    allow_watchdog(machine, event)
    machine.freeze()
    yield
    machine.thaw()


@contextlib.contextmanager
def power(machine: Machine, event: Event) -> Iterator[None]:
    machine.power_off()
    yield
    machine.boot()


@contextlib.contextmanager
def drop_packets(machine: Machine, event: Event) -> Iterator[None]:
    """The rule is in the switch between the machines, so the test's clients still reach each of them."""
    table = f"bridge fault_{event.machine}_{event.at}"
    share = f"numgen random mod 100 < {LOSS_PERCENT}" if event.kind == "loss" else ""
    ports = f"tcp dport {TASK_PORTS}" if event.detail == "tasks" else ""
    rules = "".join(f"iifname {sender} oifname {receiver} {ports} {share} drop;" for sender, receiver in event.links())
    subprocess.run(["nft", f"table {table} {{ chain forward {{ type filter hook forward priority 0; {rules} }}; }}"],
                   check=True)
    yield
    subprocess.run(["nft", f"delete table {table}"], check=True)


@contextlib.contextmanager
def disk(machine: Machine, event: Event) -> Iterator[None]:
    machine.disk.fill()
    yield
    machine.disk.free()


def hang(machine: Machine, event: Event) -> ContextManager[None]:
    allow_watchdog(machine, event)
    return machine.disk.hung()


def slow(machine: Machine, event: Event) -> ContextManager[None]:
    return machine.disk.slow(int(event.detail or SLOW_WRITES_PER_SECOND[0]))


@contextlib.contextmanager
def clock(machine: Machine, event: Event) -> Iterator[None]:
    with clocks.shifted(machine, int(event.detail)):
        yield


@contextlib.contextmanager
def firewall(machine: Machine, event: Event) -> Iterator[None]:
    machine.run("nft flush ruleset")
    yield


@contextlib.contextmanager
def memory(machine: Machine, event: Event) -> Iterator[None]:
    """A program outside Paddock takes the rest of the machine's memory, again and again."""
    forms = (("memory.limit_in_bytes", "memory.usage_in_bytes", "-1"), ("memory.max", "memory.current", "max"))
    found = [(cgroup / limit, cgroup / usage, none) for cgroup in machine.cgroups for limit, usage, none in forms
             if (cgroup / limit).exists()]
    if not found:
        raise Missing("the fault `memory` needs the memory controller in the cgroups of the test's machines")
    limit, usage, unlimited = found[0]
    for result in ("oom-kill", "signal"):  # The unit asks the kernel to end it first, and its timer tries again.
        machine.site.expect_exit("paddock-node-backups", result=result)
    total = int(usage.read_text()) + MEMORY_LEFT_BYTES
    limit.write_text(str(total))
    machine.attempt("systemd-run --unit=hungry --collect -p Restart=always -p RestartSec=4 -p StartLimitIntervalSec=0 "
                    f"dd if=/dev/zero of=/dev/null bs={total} count=1")
    yield
    limit.write_text(unlimited)
    machine.run("systemctl stop hungry")


BY_KIND: dict[str, Callable[[Machine, Event], ContextManager[None]]] = {
    "kill": kill, "freeze": freeze, "power": power, "partition": drop_packets, "loss": drop_packets, "disk": disk,
    "hang": hang, "slow": slow, "clock": clock, "firewall": firewall, "memory": memory}
