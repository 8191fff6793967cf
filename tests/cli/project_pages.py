"""make site-projects: runs a script of web/test in namespaces of its own, with an image in a registry."""
import os
import subprocess
import sys

from agent.container.machine import in_namespaces, sh
from apply_home import home_with_registry
from lab.basics import BUILD
from lab.browser import NO_LINK_LOCAL_ADDRESSES


def main() -> int:
    sh(NO_LINK_LOCAL_ADDRESSES)
    with home_with_registry() as (home, registry):
        env = {**os.environ, **home.env, "PATH": os.environ["PATH"], "BUILD": str(BUILD),
               "IMAGE": registry.push("shop/app", Env=["PATH=/bin"])}
        return subprocess.call(["node", "--enable-source-maps", "--test-reporter=spec", sys.argv[1]], env=env)


if __name__ == "__main__":
    sys.exit(in_namespaces(main))
