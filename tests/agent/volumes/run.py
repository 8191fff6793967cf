"""make volumes-check: external volumes, `paddock volume`, and the fetcher's s3:// and hdfs://.

The suite runs in network, mount and PID namespaces of its own, so it reaches only the servers that it starts.
"""
import importlib
import os
import sys

from agent.container.machine import in_namespaces
from lab.conda import not_run
from lab.scenarios import run

if __name__ == "__main__":
    if os.geteuid() != 0 or not os.path.exists("/dev/fuse"):
        not_run("volume plugins need root and /dev/fuse")
    for scenarios in ("fetching", "following", "faults", "removing", "teams"):
        importlib.import_module(f"agent.volumes.{scenarios}")
    sys.exit(in_namespaces(lambda: run("volumes")))
