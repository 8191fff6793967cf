#!/usr/bin/env python3
"""Runs the bundles of web/test/map that the arguments name, on a test host that has a Docker Engine."""
import os
import shutil
import sys

from lab.basics import BUILD, ROOT, need, on_signals_exit
from lab.browser import NO_LINK_LOCAL_ADDRESSES
from lab.hosts import IMAGE, new_hosts

PASSED_ON = ("SHOTS", "WAIT_MS", "CHROMIUM")


def main() -> int:
    on_signals_exit()
    node = need(shutil.which("node") or "/usr/bin/node", "nodejs")
    with new_hosts() as hosts:
        host = hosts.add("meadow")
        host.run(NO_LINK_LOCAL_ADDRESSES)
        host.start_engine()
        env = {"BUILD": BUILD, "IMAGE": IMAGE, "HOST_NAME": host.name,
               **{name: os.environ[name] for name in PASSED_ON if name in os.environ}}
        words = [node, "--enable-source-maps", "--test-reporter=spec"]
        if os.environ.get("ONLY"):
            words.append(f"--test-name-pattern={os.environ['ONLY']}")
        return max(abs(host.spawn([*words, os.path.join(ROOT, bundle)], env=env).wait()) for bundle in sys.argv[1:])


if __name__ == "__main__":
    sys.exit(main())
