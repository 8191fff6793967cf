"""A pytest plug-in that runs each module in a process of its own, and `--jobs` of them at once.

Tests move their process into private namespaces and keep clusters in it, so two modules cannot share one. The first
process collects the tests, prepares their needs and prints the results. pytest.ini lists the marks that it obeys.
"""
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Optional, TextIO

import pytest

from lab import needs
from lab.basics import ROOT

ISOLATION = {
    "network": [f"{ROOT}/tests/lib/own-ports"],
    # The shell stays as process 1, and reaps.
    "processes": ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
                  "bash", "-c", 'ip link set lo up && "$@"; exit $?', "init"],
    "containers": [sys.executable, "-m", "agent.container"]}
NEEDS_AT_ONCE = 3
NEEDS_NICENESS = 10
POLL_SECONDS = 0.1
Obstacles = dict[str, Optional[str]]


def argument_of(test: pytest.Item, mark_name: str) -> Optional[str]:
    mark = test.get_closest_marker(mark_name)
    return str(mark.args[0]) if mark else None


def place_of(test: pytest.Item) -> str:
    """Both processes give a test this name. Its node id depends on the command line if it lies outside the checkout."""
    return f"{test.path}::{test.name}"


class Worker:
    """The first process's view of one process and its tests."""

    def __init__(self, tests: list[pytest.Item], folder: Path) -> None:
        self.tests, self.folder, self.config = tests, folder, tests[0].config
        self.needs = list(dict.fromkeys(name for test in tests for name in needs.of(test)))
        self.is_alone = any(test.get_closest_marker("alone") for test in tests)
        self.serial = argument_of(tests[0], "serial")
        self.unfinished = {place_of(test): test for test in tests}
        self.phases: list[pytest.TestReport] = []  # of the test that runs
        self.has_failed = False

    def start(self, obstacles: Obstacles) -> None:
        first, option = self.tests[0], self.config.option
        isolation = argument_of(first, "isolated")
        wrapper = ISOLATION[isolation] if isolation and not obstacles.get("root") else []
        variables = {name: value for mark in first.iter_markers("environment") for name, value in mark.kwargs.items()}
        self.folder.mkdir()
        (self.folder / "job").write_text(json.dumps({"tests": list(self.unfinished), "obstacles": obstacles}))
        self.reports = open(self.folder / "reports", "a+", encoding="utf-8")
        with open(self.folder / "output", "wb") as file:
            output = None if option.capture == "no" else file
            self.process = subprocess.Popen(
                [*wrapper, sys.executable, "-m", "pytest", "-c", str(self.config.inipath), f"--worker={self.folder}",
                 f"--rootdir={self.config.rootpath}", "-qq", "--no-summary", f"--tb={option.tbstyle}",
                 f"--capture={option.capture}", *["--showlocals"] * option.showlocals,
                 *(f"-p{name}" for name in option.plugins), *dict.fromkeys(str(test.path) for test in self.tests)],
                env={**variables, **os.environ, "PYTHONPATH": f"{ROOT}/tests", "PYTHONDONTWRITEBYTECODE": "1"},
                cwd=ROOT, stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0)
        self.unread = ""

    def log(self, test: pytest.Item) -> None:
        """Passes the phases of one test on together, so that those of other workers do not come between them."""
        hook = self.config.hook
        hook.pytest_runtest_logstart(nodeid=test.nodeid, location=test.location)
        for report in self.phases:
            report.nodeid = test.nodeid
            self.has_failed |= report.failed
            hook.pytest_runtest_logreport(report=report)
        hook.pytest_runtest_logfinish(nodeid=test.nodeid, location=test.location)
        self.phases = []

    def has_ended(self) -> bool:
        """Also passes the new results on."""
        status = self.process.poll()
        *lines, self.unread = (self.unread + self.reports.read()).split("\n")
        for place, data in map(json.loads, lines):
            self.phases.append(self.config.hook.pytest_report_from_serializable(config=self.config, data=data))
            if self.phases[-1].when == "teardown":
                self.log(self.unfinished.pop(place))
        if status is None:
            return False
        self.reports.close()
        output = (self.folder / "output").read_text(errors="replace")
        if self.unfinished or status != 0 and not self.has_failed:
            for test in self.unfinished.values() or self.tests[-1:]:
                self.phases.append(pytest.TestReport(
                    test.nodeid, test.location, {}, "failed", f"Its process ended with {status}.\n{output}", "call"))
                self.log(test)
        elif self.has_failed:
            print(f"\n---- the end of {self.tests[0].location[0]}\n{output}", flush=True)
        return True

    def may_start_beside(self, others: list["Worker"]) -> bool:
        return not any(self.is_alone or other.is_alone or self.serial and other.serial == self.serial
                       for other in others)


def workers_of(tests: list[pytest.Item], folder: Path) -> list[Worker]:
    """Returns the workers in the order of their starts. Those that take turns, drive a browser or boot machines need
    the most time."""
    groups: dict[str, list[pytest.Item]] = {}
    for test in tests:
        groups.setdefault(argument_of(test, "together") or str(test.path), []).append(test)
    workers = [Worker(group, folder / str(number)) for number, group in enumerate(groups.values())]
    return sorted(workers, key=lambda one: (one.is_alone, not one.serial, "browser" not in one.needs,
                                            "machines" not in one.needs))


def run_workers(session: pytest.Session, waiting: list[Worker], prepared: dict[str, Future[Optional[str]]]) -> None:
    running: list[Worker] = []
    try:
        while running or waiting and not session.shouldfail:
            for worker in list(waiting):
                if len(running) >= session.config.option.jobs or session.shouldfail or \
                        worker.is_alone and not waiting[0].is_alone:
                    break
                if worker.may_start_beside(running) and all(prepared[name].done() for name in worker.needs):
                    worker.start({name: prepared[name].result() for name in worker.needs})
                    waiting.remove(worker)
                    running.append(worker)
            time.sleep(POLL_SECONDS)
            running = [worker for worker in running if not worker.has_ended()]
    finally:
        for worker in running:
            if worker.process.poll() is None:
                os.killpg(worker.process.pid, signal.SIGINT)
        for worker in running:
            worker.process.wait()


class Controller:
    """The hooks of the first process."""

    def pytest_runtestloop(self, session: pytest.Session) -> Optional[bool]:
        if session.config.option.collectonly or session.testsfailed:
            return None
        pool = ThreadPoolExecutor(NEEDS_AT_ONCE, initializer=os.nice, initargs=(NEEDS_NICENESS,))
        with tempfile.TemporaryDirectory(prefix="paddock-workers-") as folder:
            workers = workers_of(session.items, Path(folder))
            names = dict.fromkeys(name for worker in workers for name in worker.needs)
            try:
                run_workers(session, workers, {name: needs.prepare(name, pool) for name in names})
            finally:
                pool.shutdown(cancel_futures=True)
        return True


class Runner:
    """The hooks of a worker's process."""

    def __init__(self, config: pytest.Config, folder: Path) -> None:
        job = json.loads((folder / "job").read_text())
        self.config, self.tests, self.obstacles = config, set(job["tests"]), job["obstacles"]
        self.reports: TextIO = open(folder / "reports", "a", encoding="utf-8", buffering=1)

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        items[:] = [test for test in items if place_of(test) in self.tests]
        self.places = {test.nodeid: place_of(test) for test in items}

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        for name in needs.of(item):
            if self.obstacles[name]:
                pytest.fail(f"The test needs {name}: {self.obstacles[name]}", pytrace=False)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        data = self.config.hook.pytest_report_to_serializable(config=self.config, report=report)
        self.reports.write(json.dumps([self.places[report.nodeid], data]) + "\n")

    def pytest_unconfigure(self) -> None:
        self.reports.close()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--jobs", type=int, default=1, help="run this many modules at once")
    parser.addoption("--worker", type=Path, help="for internal use: run the tests that this folder's job names")


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(Runner(config, config.option.worker) if config.option.worker else Controller())
