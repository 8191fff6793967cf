"""The one reference cluster on which all scenarios of guards.py and of this folder run.

    @scenario
    def a_team_cannot_do_this() -> None:
        cluster = shared_cluster()

A scenario shows the refusal and that the rightful owner succeeds, and leaves the cluster whole.
MACHINES=1,1 gives other numbers of control machines and workers. LAST_RELEASE=1 installs the last release, to show
which scenarios fail there.
"""
import contextlib
import functools
import os
from typing import Iterator

from lab import released
from lab.reference import ReferenceCluster, reference_cluster
from lab.web import Json

SMALL: Json = {"cpus": 0.01, "mem": 32}
CLEANUP = contextlib.ExitStack()


@functools.cache
def shared_cluster() -> ReferenceCluster:
    controls, workers = map(int, os.environ.get("MACHINES", "3,1").split(","))
    package = released.package(released.LAST) if os.environ.get("LAST_RELEASE") else None
    return CLEANUP.enter_context(reference_cluster(controls, workers, package))


@contextlib.contextmanager
def deployed(*definitions: Json) -> Iterator[None]:
    """Runs small apps, each deployed by its team's operator, and removes them afterwards."""
    cluster = shared_cluster()
    try:
        for app in definitions:
            cluster.deploy({**SMALL, **app})
        yield
    finally:
        for app in definitions:
            cluster.controls[0].attempt(cluster.command(f"app rm {app['id']}"))
