"""make import-check: paddock import takes over real tasks and volumes from state that these tests write."""
import importlib
import sys

from lab.scenarios import run
from old_cluster import CLOSING

for part in ("marathon_moves", "job_moves", *sys.argv[1:]):
    importlib.import_module(part)

with CLOSING:
    sys.exit(run("import"))
