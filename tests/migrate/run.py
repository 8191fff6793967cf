"""zk-migrate as people use it: make migrate-check."""
import importlib
import sys

from lab.scenarios import run

for part in "commands keys files client copies settings phases rest alerts mesos run runbook".split():
    importlib.import_module(f"try_{part}")
sys.exit(run("migrate"))
