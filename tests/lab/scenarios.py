"""Scenarios of one program: registered by a decorator, run one after the other, a line for each.

    @scenario
    def key_shared(): ...           # make peers-check ONLY=key

    sys.exit(run("peers"))
"""
import os
import signal
import subprocess
import time
import traceback
from typing import Callable

from lab.basics import Missing, NeverHappened, on_signals_exit

SCENARIOS: dict[str, Callable[[], None]] = {}
CRASHES = (signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL)
_watched: dict["subprocess.Popen[bytes]", str] = {}
_may_exit: set["subprocess.Popen[bytes]"] = set()
FIXTURE_CHECKS: list[Callable[[], None]] = []  # of the fixtures that are open; they run after each scenario


class Broken(Exception):
    """A promise was not kept."""


def scenario(f: Callable[[], None]) -> Callable[[], None]:
    SCENARIOS[f.__name__.replace("_", "-")] = f
    return f


def expect(what: str, got: object, want: object) -> None:
    if got != want:
        raise Broken(f"{what}: got {got!r}, want {want!r}")


def watch(name: str, process: "subprocess.Popen[bytes]") -> None:
    """Makes the scenario fail in which the process crashes, or exits with another status than 0."""
    _watched[process] = name


def expect_exit(process: "subprocess.Popen[bytes]") -> None:
    """Lets a watched process exit with any status. A crash still fails."""
    _may_exit.add(process)


def forget_exits() -> dict["subprocess.Popen[bytes]", str]:
    """Returns the watched processes that have ended, with their names. No later scenario fails because of them."""
    return {process: _watched.pop(process) for process in list(_watched) if process.poll() is not None}


def check_exits() -> None:
    ended = forget_exits()
    crashes = [(name, signal.strsignal(-p.returncode)) for p, name in ended.items() if -p.returncode in CRASHES]
    exits = [(name, f"status {p.returncode}") for p, name in ended.items() if p.returncode > 0 and p not in _may_exit]
    _may_exit.difference_update(ended)
    expect("daemons that ended unexpectedly", crashes + exits, [])
    for check in FIXTURE_CHECKS:
        check()


def run(title: str) -> int:
    """Runs all, or those whose name begins with one of ONLY, REPEAT times. Returns the program's exit status: 1 if one
    failed, none ran, or a word of ONLY matches no scenario. Check what the suite needs before this call: an obstacle
    inside a scenario is a failure."""
    on_signals_exit()
    only = [x for x in os.environ.get("ONLY", "").split(",") if x]
    unknown = [word for word in only if not any(name.startswith(word) for name in SCENARIOS)]
    if unknown:
        print(f"FAIL  {title} has no scenario that begins with {' or '.join(unknown)}. It has: {', '.join(SCENARIOS)}")
        return 1
    failed = count = 0
    for name, f in list(SCENARIOS.items()) * int(os.environ.get("REPEAT", 1)):
        if only and not any(name.startswith(o) for o in only):
            continue
        count += 1
        begin, failed_before = time.monotonic(), failed
        try:
            f()
            check_exits()
            print(f"ok    {name:<34} {time.monotonic() - begin:.1f} s", flush=True)
        except (Broken, NeverHappened, Missing) as e:
            failed += 1
            print(f"FAIL  {name}: {e}", flush=True)
        except SystemExit as e:
            if isinstance(e.code, int) and e.code > 128:  # on_signals_exit
                raise
            failed += 1
            print(f"FAIL  {name}: it tried to end the suite with {e.code}", flush=True)
        except Exception:
            failed += 1
            print(f"FAIL  {name}", flush=True)
            traceback.print_exc()
        if failed > failed_before:
            forget_exits()
    print(f"{title}: {count} scenarios, {failed} failed")
    return 1 if failed or count == 0 else 0
