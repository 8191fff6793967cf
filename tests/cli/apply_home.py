"""A user's home directory for the suites of paddock apply, whose local cluster can run containers."""
import contextlib
import json
import os
import shlex
from typing import Iterator

from agent.container.images import Registry, logins
from agent.container.machine import CGROUP_VARIABLE
from docs.home import Home, temporary_home
from lab.web import Json


@contextlib.contextmanager
def new_home() -> Iterator[Home]:
    with temporary_home() as home:
        home.env["MESOS_CGROUPS_ROOT"] = os.environ[CGROUP_VARIABLE]
        yield home


@contextlib.contextmanager
def home_with_registry() -> Iterator[tuple[Home, Registry]]:
    with new_home() as home, contextlib.ExitStack() as cleanup:
        registry = Registry(home.folder)
        cleanup.callback(registry.daemon.stop)
        home.env["MESOS_DOCKER_CONFIG"] = logins(registry.host)
        yield home, registry


def ask(home: Home, address: str) -> Json:
    return dict(json.loads(home.run(f"curl -fsS 127.0.0.1:{shlex.quote(address)}")))
