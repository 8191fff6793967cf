"""make sdk-check: libpaddock, paddock framework and the guide's examples, on real clusters."""
import importlib
import sys

from lab.scenarios import run

for module in ("library", "command", "examples", "logins"):
    importlib.import_module(module)
sys.exit(run("sdk"))
