"""make pairs-check: the grid's tables are complete, and its rule can fail. This needs no cluster."""
import sys
import threading
from typing import Callable
from unittest import mock

from bundled import Package, packages_with_data
from cluster import Refused
from cures import cures_in
from lab.scenarios import Broken, expect, run, scenario
from lab.web import Json
from operations import OPERATIONS
from rule import Operation, Trial, judge
from workload import Workload
from workloads import WORKLOADS

# The volumes of these packages hold no records that a client could write and read.
WITHOUT_ROW = {
    "flink": "jars and checkpoints, which count only while the store lists them; see make reference-analytics",
    "storm": "copies of submitted jars, which count only while the store lists them; see make reference-analytics",
}


@scenario
def each_package_with_data_has_a_row() -> None:
    expect("the rows of packages", sorted(w.row for w in WORKLOADS if issubclass(w, Package)),
           sorted(packages_with_data() - WITHOUT_ROW.keys()))
    expect("reasons for packages without data", WITHOUT_ROW.keys() - packages_with_data(), set())


@scenario
def columns_name_only_rows() -> None:
    named = {row for operation in OPERATIONS for row in (*operation.refused_for, *operation.senseless_for)}
    expect("unknown rows", named - {w.row for w in WORKLOADS}, set())


@scenario
def cures_are_found() -> None:
    for message, cures in {
        "stop its app first, with paddock app scale /shop/db 0": ["app scale /shop/db 0"],
        "If they are lost, run paddock cluster recover. Then wait.": ["cluster recover"],
        "paddock volume undelete 'a#b#1' brings it back; paddock drain --undo 10.0.0.1 ends it":
            ["volume undelete 'a#b#1'", "drain --undo 10.0.0.1"],
        "paddock apply: the release has failed": [],
        "run `paddock drain --gone 1-S0`.": ["drain --gone 1-S0"],
        "`paddock backups restore REPOSITORY --only /shop/db` restores it": [],
        "paddock volume export and import copy the data": [],
        "run paddock volume move /shop/db --to MACHINE": [],
    }.items():
        expect(message, cures_in(message), cures)


class InMemory(Workload):
    row = "memory"
    quorums = {9092: 2}

    def __init__(self) -> None:
        self.records: set[int] = set()
        self.troubles: list[Json] = []
        self.stand_in = mock.Mock(eventually=lambda check: check(), answer_of=lambda question: question(),
                                  scheduler=lambda path: {"apps": [], "persistent": []},
                                  listening_on=mock.Mock(return_value=["m1", "m2"]),
                                  listing=lambda words: {"troubles": self.troubles})
        self.stand_in.administer.side_effect = Refused("the cure", "")
        super().__init__(self.stand_in)

    def definitions(self) -> dict[str, Json]:
        return {self.id: {"release": self.release}}

    def write(self, number: int) -> None:
        self.records.add(number)

    def stored(self) -> set[int]:
        return self.records


def holds(*steps: Callable[[InMemory], object], must_be_refused: bool = False) -> bool:
    w = InMemory()
    w.write_next()
    trial = Trial(w.cluster, [w])
    judge(trial, Operation("made-up", lambda _: trial.each(lambda _: [step(w) for step in steps]),
                           (w.row,) if must_be_refused else ()))
    return not trial.errors


def lose_majority_briefly(w: InMemory) -> None:
    counted = threading.Event()

    def count_once(port: int) -> list[str]:
        w.stand_in.listening_on.side_effect = None
        counted.set()
        return ["m1"]

    w.stand_in.listening_on.side_effect = count_once
    counted.wait(10)


@scenario
def rule_rejects_each_fault() -> None:
    refuse, crash = mock.Mock(side_effect=Refused("a command", "no")), mock.Mock(side_effect=Broken("status 139"))
    expect("a success and a refusal that the table expects", [holds(), holds(refuse, must_be_refused=True)], [True] * 2)
    verdicts = {
        "a lost record": holds(lambda w: w.records.clear()),
        "a majority that was down": holds(lose_majority_briefly),
        "no service": holds(lambda w: setattr(w, "write", crash)),
        "a false complaint": holds(lambda w: w.troubles.append({"kind": "app", "name": w.id[1:], "text": "Down."})),
        "a daemon that is down": holds(lambda w: setattr(w.stand_in, "check_status", crash)),
        "a wrong refusal": holds(refuse),
        "a wrong success": holds(must_be_refused=True),
        "a crash in place of a refusal": holds(crash, must_be_refused=True),
        "a change before a refusal": holds(lambda w: setattr(w, "release", 2), refuse, must_be_refused=True),
        "a cure that fails": holds(mock.Mock(side_effect=Refused("a command", "run paddock app restart /shop/db")),
                                   must_be_refused=True)}
    expect("faults that pass", [fault for fault, passes in verdicts.items() if passes], [])


if __name__ == "__main__":
    sys.exit(run("pairs"))
