"""paddock-probe with real apps, a Docker Engine, containerd and an agent on a test host: make probe-check."""
import sys

import controls  # noqa: F401
import inventory  # noqa: F401
import plugins  # noqa: F401
from lab.scenarios import expect, run
from world import CLEANUP, world

if __name__ == "__main__":
    with CLEANUP:
        w = world()
        status = run("probe")
        if status != 0:
            w.hosts.report()
        expect(f"the probe's exit status; {w.probe.log_tail()}", w.probe.stop(), 0)
    sys.exit(status)
