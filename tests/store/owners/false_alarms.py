"""make false-alarms-check: many short runs of paddock consistency on a sound store must all be valid.

RUNS=200 sets their number. In every CUT_EVERY=10th run all servers lose their power, which the command is not told.
The results of a failed run are kept in build/false-alarms.
"""
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

from consistency_runs import command, wait_progress
from lab.basics import BUILD
from lab.disks import Disk, new_disk
from lab.ensemble import Ensemble
from lab.scenarios import expect, run, scenario

RUNS, CUT_EVERY = int(os.environ.get("RUNS", 200)), int(os.environ.get("CUT_EVERY", 10))
OUTAGES_SECONDS = (25, 1, 6)  # longer than a session may be late, shorter than its timeout, and about as long


def cut_power(store: Ensemble, disk: Disk, seconds: float) -> None:
    for server in store.servers:
        server.pause()
    disk.cut_power()
    time.sleep(seconds)  # the length of the fault
    for server in store.servers:
        server.kill()
    disk.unmount()
    disk.mount()
    store.start()


def is_valid(store: Ensemble, disk: Disk, number: int) -> bool:
    out = Path(store.folder, "out")
    outage = OUTAGES_SECONDS[number // CUT_EVERY % len(OUTAGES_SECONDS)] if number % CUT_EVERY == 0 else 0
    with subprocess.Popen(command(store, f"--time={outage + 12 if outage else 3}s"), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as test:
        if outage:
            wait_progress(out / "history-25-watches.log", random.Random(number).randint(20, 100))
            cut_power(store, disk, outage)
        said = test.communicate(timeout=600)[0]
    if test.returncode != 0:
        kept = shutil.copytree(out, Path(BUILD, "false-alarms", f"{os.getpid()}-{number}"))
        print(f"run {number}, with an outage of {outage} s, is kept in {kept}:\n{said}", flush=True)
    shutil.rmtree(out)
    return test.returncode == 0


@scenario
def a_sound_store_raises_no_alarm() -> None:
    with new_disk() as disk, Ensemble("ours", 3) as store:
        for server in store.servers:
            data = Path(server.folder, "data")
            data.symlink_to(shutil.move(data, disk.place / str(server.number)))
        disk.sync()
        store.start()
        failed = [number for number in range(RUNS) if not is_valid(store, disk, number)]
    print(f"{RUNS - len(failed)} of {RUNS} runs were valid; {len(range(0, RUNS, CUT_EVERY))} had a power cut")
    expect("the runs that were not valid", failed, [])


if __name__ == "__main__":
    sys.exit(run("false-alarms"))
