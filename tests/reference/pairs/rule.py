"""The one rule by which each pair of a workload and an operation is judged.

1. The operation succeeds or is refused, as the table says. After a refusal the workload is unchanged.
2. The first cure that a refusal or the status prints is run, and must succeed.
3. Afterwards all instances run, the workload takes a new record, and it has every record that it has acknowledged.
   An operation that restores a backup or destroys an only copy takes those records out of `acknowledged`.
4. The status is true: it has no complaint about a workload that serves, and the daemons that it lists run.
5. A workload with `quorums` has its majority at every moment, unless the operation has to stop most of its members.
6. No problem is silent, and no row of the status outlasts its cause (lab.problems).
"""
import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Callable, Iterator, Optional

from lab import problems
from lab.basics import NeverHappened, assert_equal
from lab.web import Json
from reference.pairs.cluster import Cluster, Refused, in_background, required, trace
from reference.pairs.cures import cures_in
from reference.pairs.workload import ERRORS, Workload

FAULTS = (NeverHappened, LookupError, ValueError, *ERRORS)  # An answer may lack a member, or be no JSON.
WATCH_SECONDS = 2  # between two counts of the members; each needs longer than that to start


@dataclass(frozen=True)
class Operation:
    column: str
    run: Callable[["Trial"], None]
    refused_for: tuple[str, ...] = ()  # It must succeed for all other rows.
    senseless_for: dict[str, str] = field(default_factory=dict)  # rows, each with the reason
    leaves_lost_volumes: bool = False  # The next column gets new installations of the workloads that had them.
    unties: bool = False  # It frees the workloads that are tied to a machine, so they need no cluster of their own.
    stops_majority: bool = False
    begins_on_last_release: bool = False
    debian_packages: tuple[str, ...] = ()


class Trial:
    """Takes many workloads through one operation at once. A workload that has failed takes no further step."""

    def __init__(self, cluster: Cluster, workloads: list[Workload]) -> None:
        self.cluster = cluster
        self.workloads = workloads
        self.errors: dict[Workload, Exception] = {}
        self.common_error: Optional[Exception] = None  # the failure of a step that all workloads share

    def remaining(self) -> list[Workload]:
        return [workload for workload in self.workloads if workload not in self.errors]

    def each(self, step: Callable[[Workload], object]) -> None:
        def attempt(workload: Workload) -> None:
            try:
                step(workload)
            except FAULTS as error:
                trace(f"{workload.name} stops: {error}")
                self.errors[workload] = error

        with ThreadPoolExecutor(len(self.workloads) + 1) as threads:
            list(threads.map(attempt, self.remaining()))

    def together(self, step: Callable[[], object]) -> None:
        try:
            step()
        except FAULTS as error:
            self.common_error = error
            self.errors.update(dict.fromkeys(self.remaining(), error))


def complaints(workload: Workload, with_past: bool = True) -> list[str]:
    """Returns what the status says about the workload. It counts failed tasks for some time after the last one."""
    troubles: list[Json] = workload.cluster.listing("status").get("troubles", [])
    return [one["text"] for trouble in troubles for one in (trouble, *trouble.get("consequences", []))
            if workload.owns(one["name"]) and one["kind"] != "link" and (with_past or one.get("word") != "failing")]


def follow_status(workload: Workload) -> None:
    """Waits for the workload's instances, and meanwhile runs the cures that the status names for it."""
    def has_instances() -> bool:
        with contextlib.suppress(*ERRORS):
            workload.check_instances()
            return True
        with contextlib.suppress(*ERRORS):
            said[:] = complaints(workload)
        # One cure may serve several instances that share a volume, so the status is read again after each.
        for cure in sorted({cure for text in said for cure in cures_in(text)[:1]} - tried)[:1]:
            tried.add(cure)
            workload.cluster.administer(cure)
        return False

    said, tried = list[str](), set[str]()
    try:
        workload.cluster.site.wait(f"the instances of {workload.group}", has_instances, 5)
    except NeverHappened as error:
        raise AssertionError(f"{error}; the status says {said or 'nothing about it'}") from error


@contextlib.contextmanager
def keeping_majority(trial: Trial, workload: Workload) -> Iterator[None]:
    """Fails the workload's pair at the end if it has lacked its majority at any time."""
    def watch(over: threading.Event) -> None:
        is_last = False
        while not is_last and not losses:
            is_last = over.wait(WATCH_SECONDS)
            try:
                workload.check_majority()
            except FAULTS as error:
                trace(f"{workload.name} has lost its majority: {error}")
                losses.append(error)

    losses: list[Exception] = []
    with in_background(watch):
        yield
    for loss in losses:
        trial.errors[workload] = AssertionError(f"a majority was down: {loss}\n{trial.errors.get(workload, '')}")


def judge(trial: Trial, operation: Operation) -> None:
    """Runs the operation. Afterwards `trial.errors` has the workloads whose pairs have failed."""
    with contextlib.ExitStack() as watches:
        for workload in trial.remaining():
            if workload.quorums and not operation.stops_majority:
                watches.enter_context(keeping_majority(trial, workload))
        watch = watches.enter_context(problems.watching(problems.site_view(trial.cluster.site)))
        run_and_check(trial, operation)
        trial.together(lambda: watch.check() if trial.remaining() else watch.check_nothing_is_silent())


def run_and_check(trial: Trial, operation: Operation) -> None:
    def state_of(workload: Workload) -> object:
        return cluster.answer_of(lambda: (workload.definitions(), {v["id"]: v["host"] for v in workload.volumes()}))

    def check(workload: Workload) -> None:
        if workload.row in operation.refused_for:
            if workload not in refusals:
                raise AssertionError("the command has succeeded, but must be refused")
            assert state_of(workload) == before[workload], "the workload after the refusal"
            with required():
                for cure in cures_in(refusals[workload].said)[:1]:
                    cluster.administer(cure)
        follow_status(workload)
        workload.check_serves()
        cluster.eventually(lambda: assert_equal("complaints although it serves",
                                                complaints(workload, with_past=False), []))

    cluster, before = trial.cluster, dict[Workload, object]()
    trial.each(lambda workload: before.update({workload: state_of(workload)}))
    with contextlib.ExitStack() as clients:
        for workload in trial.remaining():
            clients.enter_context(workload.in_use())
        trial.together(lambda: operation.run(trial))
    refusals = {workload: error for workload, error in trial.errors.items()
                if isinstance(error, Refused) and workload.row in operation.refused_for}
    for workload in refusals:
        del trial.errors[workload]
    trial.each(check)
    if trial.remaining():
        trial.together(lambda: cluster.eventually(cluster.check_status))
        trial.together(cluster.site.check_exits)
