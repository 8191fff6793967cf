"""make api-check: the master as operators and their tools meet it."""
import importlib
import sys

from lab.scenarios import run

for module in ("starting", "access", "serving", "leading", "succeeding"):
    importlib.import_module(module)
sys.exit(run("api"))
