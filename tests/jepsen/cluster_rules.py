"""The checker of make jepsen-cluster, on a good and a bad history for each rule."""
import itertools
import math
import sys

from lab.basics import ROOT
from lab.reference_clients import Request
from lab.scenarios import expect, run, scenario

sys.path.append(f"{ROOT}/jepsen/cluster")
import checker  # noqa: E402
import schedule  # noqa: E402
from history import History, Life, Occurrence, Probe, Report  # noqa: E402


def life(app: str, machine: str, begun: float = 0, ended: float = math.inf) -> Life:
    return Life(app, f"{app}@{machine}", machine, begun, ended, ended - 1)


def broken_rules(events: str, **seen: object) -> list[str]:
    h = History(0, 300, [Occurrence(event, event.at, event.at + event.seconds) for event in schedule.parse(events)])
    vars(h).update(seen)
    return [text.split(":")[0] for text in checker.violations(h)]


@scenario
def a_request_may_fail_only_without_a_reachable_task() -> None:
    def judged(events: str, task_on: str) -> list[str]:
        return broken_rules(events, lives=[life("/blog/web", task_on)],
                            probes=[Probe("lb", "m1", "/blog/web", [Request(1, "", 100, 101, "503")])])

    expect("without a fault", judged("", "m2"), ["rule 1"])
    expect("without a quorum", judged("50:power:m2:70 50:power:m3:70", "m4"), ["rule 1"])
    expect("on a full disk", judged("90:disk:m1:70", "m4"), ["rule 1"])
    expect("cut off, with a task of its own", judged("50:partition:m1:70:isolated", "m1"), ["rule 1"])
    expect("cut off from all tasks", judged("50:partition:m1:70:isolated", "m2"), [])
    expect("just after another machine died", judged("95:power:m2:70", "m4"), [])


@scenario
def a_task_may_end_only_with_a_cause_or_a_replacement() -> None:
    ended, cut = life("/blog/pages", "m4", ended=100), "30:partition:m4:70:isolated"
    expect("killed on its return", broken_rules(cut, lives=[ended, life(ended.app, "m1", 102)]), ["rule 2"])
    expect("started again between two looks", broken_rules(cut, lives=[ended, life(ended.app, "m1", 100)]), ["rule 2"])
    expect("replaced before", broken_rules(cut, lives=[ended, life(ended.app, "m1", 60)]), [])
    expect("in a power cut", broken_rules("99:power:m4:20", lives=[ended]), [])


@scenario
def a_deployment_spreads_beside_a_full_disk() -> None:
    for machines, rules in (("m1 m1 m2 m3", []), ("m1 m2 m3", ["rule 3"]), ("m1 m1 m2 m2", ["rule 3"])):
        expect(machines, broken_rules("5:disk:m4:70", deployed={"/new": 10},
                                      lives=[life("/new", machine, 12) for machine in machines.split()]), rules)


@scenario
def nothing_single_runs_twice() -> None:
    for begun, rules in ((110, []), (80, ["rule 4"])):
        lives = [life(checker.SINGLE, "m1", ended=100), life(checker.SINGLE, "m2", begun)]
        expect(f"a second copy at {begun} s", broken_rules("99:power:m1:20", lives=lives), rules)
    expect("two runs", broken_rules("", job_runs=[(1, "a.b_1.x"), (61, "a.b_2.y")]), [])
    expect("one run twice", broken_rules("", job_runs=[(1, "a.b_1.x"), (9, "a.b_1.y")]), ["rule 4"])


@scenario
def the_status_is_true() -> None:
    off = "50:power:m4:70"
    for events, is_ok, text, rules in (("", True, "", []), ("", False, "", ["rule 6"]), (off, False, "m4 is off", []),
                                       (off, True, "m4", ["rule 6"]), (off, False, "no gateway", ["rule 6"]),
                                       (off, False, "m4 serving\nthe worst first:\nm1 is slow", ["rule 6"])):
        expect(f"{events} {is_ok} {text}", broken_rules(events, reports=[Report(100, 101, is_ok, text)]), rules)


@scenario
def a_printed_schedule_repeats_its_seed() -> None:
    schedules = [schedule.choose(seed, 180) for seed in range(1, 21)]
    for events in schedules:
        expect("the parsed schedule", schedule.parse(" ".join(map(str, events))), events)
    expect("the kinds in twenty seeds", {event.kind for event in itertools.chain(*schedules)},
           {*schedule.FAULTS, *schedule.ACTIONS})


if __name__ == "__main__":
    sys.exit(run("cluster rules"))
