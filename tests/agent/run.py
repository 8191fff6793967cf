#!/usr/bin/python3
"""The agent, its executors and its fetcher, as frameworks and operators meet them."""
import importlib
import sys

from lab.scenarios import run

if __name__ == "__main__":
    for part in ("running", "launching", "recovering", "fetching", "operating", "settings"):
        importlib.import_module(f"agent_{part}")
    sys.exit(run("agent"))
