"""make volume-moves-check: export, import and moves of persistent volumes, in namespaces of its own."""
import importlib
import os
import sys

from agent.container.machine import in_namespaces
from lab.conda import not_run
from lab.scenarios import run

if __name__ == "__main__":
    if os.geteuid() != 0:
        not_run("the owners of files need root")
    for scenarios in ("passes", "archives", "moves"):
        importlib.import_module(f"agent.volumes.{scenarios}")
    sys.exit(in_namespaces(lambda: run("volume-moves")))
