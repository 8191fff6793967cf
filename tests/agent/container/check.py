"""make containers-check: both containerizers with a real registry, Docker Engine and CNI plugins. Needs root."""
import importlib
import sys

from agent.container.machine import run_with_machine
from lab.scenarios import run

if __name__ == "__main__":
    for scenarios in ("isolation", "parity", "users", "habits", "ports", "services", "pulls", "yielding", "faults"):
        importlib.import_module(f"agent.container.{scenarios}")
    sys.exit(run_with_machine(lambda: run("containers")))
