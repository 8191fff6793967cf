"""The appliance under QEMU. ONLY=boot,secure chooses scenarios."""
import importlib
import sys

from lab.basics import ROOT
from lab.scenarios import run

if __name__ == "__main__":
    sys.path.append(f"{ROOT}/image/builder")
    for module in ("slots", "guide", "tasks", "engine", "clock", "boots", "hardware", "faults",
                   "platforms", "installs", "outdated"):
        importlib.import_module(module)
    sys.exit(run("image"))
