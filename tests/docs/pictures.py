"""make pictures: gives web/test/pictures.ts a network of its own, and a registry with the images of examples/shop."""
import os
import subprocess
import sys
import tempfile

from agent.container.images import Registry, logins
from agent.container.machine import CGROUP_VARIABLE, in_namespaces, sh
from lab import images
from lab.basics import BUILD, ROOT
from lab.browser import NO_LINK_LOCAL_ADDRESSES


def main() -> int:
    sh(NO_LINK_LOCAL_ADDRESSES)
    os.environ.pop("NO_PADDOCK_MAP", None)
    with tempfile.TemporaryDirectory(prefix="paddock-pictures-") as directory:
        registry = Registry(directory)
        try:
            images.push(registry, "nginx", "python", "postgres", "redis")
            return subprocess.call(["node", "node_modules/.pictures.mjs", f"{ROOT}/docs/pictures"], cwd=f"{ROOT}/web",
                                   env={**os.environ, "BUILD": BUILD, "REGISTRY": registry.host,
                                        "MESOS_DOCKER_CONFIG": logins(registry.host),
                                        "MESOS_CGROUPS_ROOT": os.environ[CGROUP_VARIABLE]})
        finally:
            registry.daemon.stop()


if __name__ == "__main__":
    sys.exit(in_namespaces(main))
