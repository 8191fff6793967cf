"""Judges a history by the rules of the cluster. Each rule yields a sentence for every violation.
amounts() tells how much the rules have judged, because a history in which everything is excused proves nothing."""
import collections
import itertools
import math
import re
from typing import Iterator, NamedTuple, Optional

from history import History, Life, Occurrence, Probe, Report
from lab import reference_apps as apps
from lab.reference_clients import Request
from schedule import ACTIONS, CONTROLS, FAULTS, MACHINES

SINGLE = "/shop/single"
STEADY = {"/blog/web": 2, apps.NOTES: 2, apps.PACKAGE: 1, apps.DATABASE: 1, SINGLE: 1}  # nobody changes their instances
DEPLOYED_INSTANCES = len(MACHINES)  # so that spreading leads to each machine, also to a full one
NOTICE_SECONDS = 25    # for health checks to notice that a machine has gone or returned
JUMP_SECONDS = 1       # by which a jump of a clock may differ from its recorded time
DEPLOY_SECONDS = 45
DROPPED_APPS_MAX = 2   # for one full disk: the app that finds it, and one for which other offers come too late
RECOVERY_SECONDS = 180
JUDGED_PERCENT_MIN = 10  # of the requests from the first fault until the end of the last one is noticed
QUIET_REPORTS_MIN = 2
DEVIATIONS_MAX = 4       # standard deviations by which chance may send more requests to a faulty machine than its share
STOPPING = ("power", "freeze", "memory", "hang")          # faults under which a machine may do nothing
ERRATIC = ("loss", "memory", "hang", "slow", "firewall")  # faults under which it may pass checks and fail requests
MOVING = ("drain", "move", "visit")                       # actions that end tasks on purpose


def is_unsettled(fault: Occurrence, begin: float, end: float) -> bool:
    """Returns whether the other machines cannot know in this time if the faulty ones work."""
    return fault.event.kind in ERRATIC or fault.event.kind in (*STOPPING, "partition") and (
        fault.begun >= begin or fault.ended <= end)


def is_open_during_jump(fault: Occurrence, request: Request) -> bool:
    """Returns whether a clock jumps ahead during the request, which a busy HAProxy takes for a timeout."""
    if fault.event.kind != "clock":
        return False
    jump = fault.begun if int(fault.event.detail) > 0 else fault.ended
    return request.begun - JUMP_SECONDS <= jump <= request.ended + JUMP_SECONDS


def keeps_name(h: History, app: str, begin: float, end: float) -> bool:
    """Returns whether the master knew a running task of the app at every moment from begin to end. If so, a DNS server
    knows the app's name however old its data is. Packet loss or a brief absence does not make the master drop a task.
    """
    absences = [(fault.begun + NOTICE_SECONDS, fault.ended + NOTICE_SECONDS, fault.event.machines())
                for fault in h.during(begin - NOTICE_SECONDS, end, (*STOPPING, "partition"))
                if fault.event.seconds >= NOTICE_SECONDS]
    lives = [life for life in h.lives if life.app == app]
    moments = {begin, *(since for since, _, _ in absences), *(life.last_seen for life in lives)}

    def counts(life: Life, at: float) -> bool:
        return life.begun <= at < life.last_seen and not any(
            since <= at <= until and life.machine in machines for since, until, machines in absences)

    return all(any(counts(life, at) for life in lives) for at in moments if begin <= at <= end)


def excused_share(h: History, probe: Probe, request: Request) -> float:
    """Returns the probability with which faults may fail the request. It is 1 on a faulty machine, and on one that
    knows no task that it can reach. Elsewhere it is the share of the app's tasks that are on unsettled machines.
    A DNS query needs no reachable task while keeps_name() holds."""
    begin, end = request.begun - NOTICE_SECONDS, request.ended
    faults = h.during(begin, end)
    unsettled = {name for fault in faults if is_unsettled(fault, begin, end) for name in fault.event.machines()}
    away = {fault.event.machine for fault in faults
            if fault.event.kind in STOPPING or fault.event.machine == probe.machine
            and fault.event.kind == "kill" and fault.event.detail == probe.way == "dns"}
    if probe.machine in unsettled | away or probe.way == "lb" and any(
            fault.event.machine == probe.machine and is_open_during_jump(fault, request) for fault in faults):
        return 1
    away |= {other for fault in faults for link in fault.event.links() if probe.machine in link
             for other in link if other != probe.machine}
    informed = begin  # A machine may have learnt nothing since an unbroken series of faults began.
    while earlier := [fault.begun for fault in h.during(informed, informed + NOTICE_SECONDS) if
                      fault.begun - NOTICE_SECONDS < informed]:
        informed = min(earlier) - NOTICE_SECONDS
    if probe.way == "dns" and keeps_name(h, probe.app, max(informed, h.begun), end):
        return 0
    sound = sum(life.machine not in unsettled | away for life in h.running(probe.app, max(informed, h.begun), end))
    if sound == 0:
        return 1
    doubtful = sum(life.machine in unsettled for life in h.running(probe.app, end, informed))
    return 0 if probe.way == "dns" else doubtful / (doubtful + sound)  # A query goes to no task.


def unexcused(h: History, probe: Probe) -> list[Request]:
    """Returns the failed requests of each period in which more have failed than the faults explain."""
    found = []
    for share, period in itertools.groupby(probe.requests, lambda request: excused_share(h, probe, request)):
        requests = list(period)
        failed, expected = [request for request in requests if request.error], share * len(requests)
        if len(failed) > expected + DEVIATIONS_MAX * math.sqrt(expected * (1 - share)):
            found += failed
    return found


def keeps_serving(h: History) -> Iterator[str]:
    """Rule 1: what serves keeps serving without the control plane."""
    for probe in h.probes:
        if failed := unexcused(h, probe):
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


def machines_due(h: History, at: float) -> Optional[int]:
    """Returns over how many machines a deployment of this time must spread, or None if it cannot be judged."""
    if at >= h.healed:
        return 1  # The scheduler may still avoid the machines that were faulty.
    around = h.during(at - DEPLOY_SECONDS, at + DEPLOY_SECONDS, (*FAULTS, "drain", "visit", "upgrade", "rotate"))
    if at + DEPLOY_SECONDS > h.ended or len(around) > 1 or any(o.event.kind != "disk" for o in around):
        return None
    return len(MACHINES) - 1


def places_work_well(h: History) -> Iterator[str]:
    """Rule 3: work avoids a machine that cannot do it, and instances spread."""
    for app, at in h.deployed.items():
        due, spread = at + DEPLOY_SECONDS, machines_due(h, at)
        machines = sorted(life.machine for life in h.running(app, due, due))
        if spread is not None and (len(machines) < DEPLOYED_INSTANCES or len(set(machines)) < spread):
            yield f"after {DEPLOY_SECONDS} s, the {DEPLOYED_INSTANCES} instances of {app} ran on {machines}"
    for fault in h.during(h.begun, h.ended, ("disk",)):
        misplaced = [app for app, at in h.deployed.items()
                     if app in h.dropped and fault.begun <= at <= fault.ended and machines_due(h, at) is not None]
        if len(misplaced) > DROPPED_APPS_MAX:
            yield f"{fault.event.machine} got launches of {len(misplaced)} new apps while its disk was full"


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


def is_quiet(h: History, report: Report) -> bool:
    begin = report.begun if report.begun > h.healed else report.begun - RECOVERY_SECONDS
    return not h.during(begin, report.ended, FAULTS + ACTIONS)


def evident_faults(h: History, report: Report) -> list[Occurrence]:
    """Returns the faults that the report must show. A disk that hangs is evident where a store writes to it."""
    return [fault for fault in h.during(report.begun, report.ended, ("power", "freeze", "disk", "hang"))
            if fault.begun <= report.begun - NOTICE_SECONDS and fault.begun + fault.event.seconds >= report.ended
            and (fault.event.kind != "hang" or fault.event.machine in CONTROLS)]


def reports_the_truth(h: History) -> Iterator[str]:
    """Rule 6: a healthy cluster shows no alarm, and a fault is named."""
    for report in h.reports:
        when = f"paddock status at {report.begun - h.begun:.0f} s"
        if not report.is_ok and is_quiet(h, report):
            yield f"{when} raised an alarm in a healthy cluster:\n{report.text}"
        faults = h.during(report.begun - NOTICE_SECONDS, report.ended)
        for event in (fault.event for fault in evident_faults(h, report)):
            names = (event.machine, f"10.0.0.{MACHINES.index(event.machine) + 1}")
            # The tables above the troubles name every machine.
            troubles = re.split("the worst first|the list may lack", report.text, maxsplit=1)[-1]
            if report.is_ok or len(faults) == 1 and not any(name in troubles for name in names):
                yield f"{when} did not report the fault {event}"


RULES = {1: keeps_serving, 2: spares_working_tasks, 3: places_work_well, 4: runs_once, 6: reports_the_truth}


def violations(h: History) -> list[str]:
    return [f"rule {number}: {text}" for number, rule in RULES.items() for text in rule(h)]


class Amount(NamedTuple):
    rule: int
    what: str
    judged: int
    total: int
    least: int

    def __str__(self) -> str:
        return f"rule {self.rule} has judged {self.judged} of {self.total} {self.what}, and needs {self.least}"


def amounts(h: History) -> list[Amount]:
    """A request counts with the share that no fault excuses."""
    faults = h.during(h.begun, h.ended)
    first = min((fault.begun for fault in faults), default=h.begun)
    last = max((fault.ended + NOTICE_SECONDS for fault in faults), default=h.ended)
    weights = [1 - excused_share(h, probe, request) for probe in h.probes for request in probe.requests
               if first <= request.ended and request.begun <= last]
    tasks, reports = len(h.lives), len(h.reports)
    return [
        Amount(1, "requests in the time of the faults", round(sum(weights)), len(weights),
               max(1, len(weights) * JUDGED_PERCENT_MIN // 100)),
        Amount(2, "tasks", sum(life.app in STEADY for life in h.lives), tasks, sum(STEADY.values())),
        Amount(3, "deployments", sum(machines_due(h, at) is not None for at in h.deployed.values()), len(h.deployed),
               1),
        Amount(4, "tasks", sum(life.app in (SINGLE, apps.DATABASE) for life in h.lives), tasks, 2),
        Amount(4, "runs of the job", len(h.job_runs), len(h.job_runs), 1),
        Amount(6, "reports for false alarms", sum(is_quiet(h, each) for each in h.reports), reports, QUIET_REPORTS_MIN),
        Amount(6, "reports for missed faults", sum(bool(evident_faults(h, each)) for each in h.reports), reports, 0)]


def shortfalls(h: History) -> list[str]:
    return [f"too little was judged: {amount}" for amount in amounts(h) if amount.judged < amount.least]
