"""make frameworks-check: the recipes of docs/topics/frameworks.md, with unchanged frameworks and real faults."""
import importlib
import sys

from lab.scenarios import run

for module in ("with_spark", "with_flink", "with_old_flink", "with_kubernetes", "with_singularity", "together"):
    importlib.import_module(module)
sys.exit(run("frameworks"))
