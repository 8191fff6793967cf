"""Judges a history by the rules of the cluster. Each rule yields a sentence for every violation."""
import collections
import itertools
import math
from typing import Iterator

from history import History, Life, Probe
from lab import reference_apps as apps
from lab.reference_clients import Request
from schedule import ACTIONS, FAULTS, MACHINES

SINGLE = "/shop/single"
STEADY = {"/blog/web": 2, apps.NOTES: 2, apps.PACKAGE: 1, apps.DATABASE: 1, SINGLE: 1}  # nobody changes their instances
DEPLOYED_INSTANCES = len(MACHINES)  # so that spreading leads to each machine, also to a full one
NOTICE_SECONDS = 25    # for health checks to notice that a machine has gone or returned
DEPLOY_SECONDS = 45
RECOVERY_SECONDS = 180
STOPPING = ("power", "freeze", "memory")  # faults under which a machine may do nothing
CUTTING = (*STOPPING, "partition", "loss")
MOVING = ("drain", "move", "visit")       # actions that end tasks on purpose


def is_excused(h: History, probe: Probe, request: Request) -> bool:
    """A request may fail while its machine is down or noticing a change, or knows no task that it can reach."""
    begin, end = request.begun - NOTICE_SECONDS, request.ended
    faults = h.during(begin, end)
    for fault in faults:
        kind, is_here = fault.event.kind, fault.event.machine == probe.machine
        if kind in ("loss", "memory", "firewall") or kind in CUTTING and (fault.begun >= begin or fault.ended <= end):
            return True
        if is_here and (kind in STOPPING or kind == "kill" and fault.event.detail == probe.way == "dns"):
            return True
    informed = begin  # A machine may have learnt nothing since an unbroken series of faults began.
    while earlier := [fault.begun for fault in h.during(informed, informed + NOTICE_SECONDS) if
                      fault.begun - NOTICE_SECONDS < informed]:
        informed = min(earlier) - NOTICE_SECONDS
    away = {fault.event.machine for fault in faults if fault.event.kind in STOPPING}
    away |= {other for fault in faults for link in fault.event.links() if probe.machine in link for other in link}
    return not any(life.machine == probe.machine or life.machine not in away
                   for life in h.running(probe.app, max(informed, h.begun), end))


def keeps_serving(h: History) -> Iterator[str]:
    """Rule 1: what serves keeps serving without the control plane."""
    for probe in h.probes:
        failed = [request for request in probe.requests if request.error and not is_excused(h, probe, request)]
        if failed:
            yield (f"{len(failed)} requests for {probe.app} failed at paddock-{probe.way} of {probe.machine}, although "
                   f"it could reach a task. The first was at {failed[0].begun - h.begun:.0f} s: {failed[0].error}")


def has_died(h: History, life: Life) -> bool:
    """Returns whether a fault of its machine explains the end of the task."""
    deadly = ("power", "memory", "disk") if life.app == apps.DATABASE else ("power", "memory")
    return any(fault.event.machine == life.machine for fault in h.during(life.last_seen, life.ended, deadly))


def spares_working_tasks(h: History) -> Iterator[str]:
    """Rule 2: a working task is not killed because a daemon could not see it."""
    for life in h.lives:
        if life.app not in STEADY or life.ended == math.inf or has_died(h, life):
            continue
        # A replacement was seen beside the task. The scheduler cannot know yet that one has just died.
        others = [other for other in h.running(life.app, life.last_seen, life.last_seen - NOTICE_SECONDS)
                  if other.last_seen > life.last_seen or has_died(h, other)]
        if len(others) < STEADY[life.app] and not h.during(life.ended - NOTICE_SECONDS, life.ended, MOVING):
            yield f"{life.task} on {life.machine} was ended at {life.ended - h.begun:.0f} s, without a replacement"


def places_work_well(h: History) -> Iterator[str]:
    """Rule 3: work avoids a machine that cannot do it, and instances spread."""
    for app, at in h.deployed.items():
        due = at + DEPLOY_SECONDS
        around = h.during(at - DEPLOY_SECONDS, due, (*FAULTS, "drain", "visit", "upgrade", "rotate"))
        if due > h.ended or len(around) > 1 or any(o.event.kind != "disk" for o in around):
            continue
        machines = sorted(life.machine for life in h.running(app, due, due))
        if len(machines) < DEPLOYED_INSTANCES or len(set(machines)) < len(MACHINES) - 1:
            yield f"after {DEPLOY_SECONDS} s, the {DEPLOYED_INSTANCES} instances of {app} ran on {machines}"


def runs_once(h: History) -> Iterator[str]:
    """Rule 4: what must run once never runs twice."""
    for app in (SINGLE, apps.DATABASE):
        for one, other in itertools.combinations([life for life in h.lives if life.app == app], 2):
            both_from = max(one.begun, other.begun)
            if both_from < min(one.last_seen, other.last_seen):
                yield f"{app} ran on {one.machine} and on {other.machine} at {both_from - h.begun:.0f} s"
    runs = collections.Counter(task.rpartition(".")[0] for task in {task for _, task in h.job_runs})
    yield from (f"the run {run} was started {count} times" for run, count in runs.items() if count > 1)
    # A clock that jumps shows other minutes, once when it goes wrong and once when it is corrected.
    minutes = math.ceil((h.ended - h.begun) / 60) + 1 + 2 * len(h.during(h.begun, h.ended, ("clock",)))
    if sum(at >= h.begun for at, _ in h.job_runs) > minutes:
        yield f"the job of every minute ran more than {minutes} times in {h.ended - h.begun:.0f} s"


def reports_the_truth(h: History) -> Iterator[str]:
    """Rule 6: a healthy cluster shows no alarm, and a fault is named."""
    for report in h.reports:
        when = f"paddock status at {report.begun - h.begun:.0f} s"
        if not report.is_ok and not h.during(report.begun - RECOVERY_SECONDS, report.ended, FAULTS + ACTIONS):
            yield f"{when} raised an alarm in a healthy cluster:\n{report.text}"
        faults = h.during(report.begun - NOTICE_SECONDS, report.ended)
        for fault in faults:
            event = fault.event
            if event.kind not in ("power", "freeze", "disk") or fault.begun > report.begun - NOTICE_SECONDS or \
                    fault.begun + event.seconds < report.ended:
                continue
            names = (event.machine, f"10.0.0.{MACHINES.index(event.machine) + 1}")
            troubles = report.text.rpartition("the worst first")[2]  # The tables above them name every machine.
            if report.is_ok or len(faults) == 1 and not any(name in troubles for name in names):
                yield f"{when} did not report the fault {event}"


RULES = {1: keeps_serving, 2: spares_working_tasks, 3: places_work_well, 4: runs_once, 6: reports_the_truth}


def violations(h: History) -> list[str]:
    return [f"rule {number}: {text}" for number, rule in RULES.items() for text in rule(h)]
