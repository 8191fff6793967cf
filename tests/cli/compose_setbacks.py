"""make compose-setbacks: what has no counterpart under Docker. Releases fail, and an Engine comes or goes."""
import contextlib
import json
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Iterator

from agent.container.machine import Engine, contains, in_namespaces
from apply_home import ask, home_with_registry
from compose_behaviour import SERVE, Cluster, cluster
from lab import released
from lab.basics import wait_for
from lab.scenarios import Broken, expect, run, scenario
from lab.web import Json

UP = "up --network --servers 1 --masters 1 --agents 1 --timeout 120s"


@scenario
def interrupted_release_goes_back() -> None:
    with cluster() as c:
        c.apply("shop", web=c.service("web"))
        serving = c.tasks("/shop/web")
        c.apply("shop", "--dry-run", web=c.service("next", "sleep 8; exit 1"))
        with subprocess.Popen(["paddock", "apply"], env=c.home.env, cwd=c.home.folder, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as command:
            wait_for("a new task", lambda: c.tasks("/shop/web") != serving, step=0.5)
            deployment = ask(c.home, "8080/v2/apps/shop/web")["app"]["deployments"][0]["id"]
            command.kill()
        wait_for("the scheduler to go back",
                 lambda: ask(c.home, f"8080/v2/deployments/{deployment}")["state"] == "failed", 120, 2)
        wait_for("only the first task", lambda: c.tasks("/shop/web") == serving, step=0.5)


@scenario
def ports_and_messages() -> None:
    with cluster() as c:
        exposed: Json = {"ExposedPorts": {"80/tcp": {}}}
        c.apply("shop", web=c.service("web", **exposed))
        serving = c.tasks("/shop/web")
        c.apply("shop", status=1, web=c.service("next", "sleep 4; exit 1", **exposed))
        expect("the tasks after a version that never listened", c.tasks("/shop/web"), serving)
        c.apply("shop", status=1, web=c.service("next", "true", **exposed))
        expect("the tasks after a server that ended with status 0", c.tasks("/shop/web"), serving)
        contains("a wrong port", c.apply("shop", "--wait 8s", 1, web={**c.service("web"), "expose": [81]}),
                 "does not listen at port 81")
        contains("too little memory", c.apply("shop", status=1, web=c.service("next", "tail /dev/zero", **exposed)),
                 "raise mem_limit")
        contains("a set-up service", c.apply("shop", setup=c.service("setup", "true")), "has ended with status 0")

        slow = "mkdir /tmp/cgi-bin; printf '#!/bin/sh\\nsleep 35; echo; echo late' > /tmp/cgi-bin/a; " \
               f"chmod +x /tmp/cgi-bin/a; {SERVE}"
        url = c.apply("shop", web={**c.service("slow", slow), "x-paddock": {"host": "localhost"}}).split()[-1]
        expect("a slow answer", c.home.run(f"curl -4fsS {url}/cgi-bin/a").strip(), "late")


@scenario
def paths_that_are_not_given_away() -> None:
    with home_with_registry() as (home, registry):
        home.run(f"paddock {UP} --secure")
        c, top = Cluster(home, registry), Path("/mnt")
        home.run("mount -t tmpfs -o mode=755 none /mnt; cd /mnt; mkdir empty full real; touch full/a; ln -s real link")

        def apply(mount: str, status: int) -> str:
            return c.apply("shop", status=status,
                           db={**c.service("db", f"chown 999 /state || exit; {SERVE}"), "volumes": [mount]})

        for path in ("/run/made", "/mnt/link/made", "/mnt/.hidden"):    # this test has a /run of its own
            said = apply(f"{path}:/state", 1)
            expect(f"{path} exists", os.path.exists(path), False)
        home.run("install" + said.split("run install")[1].split(", and")[0])
        apply("/mnt/.hidden:/state", 0)
        apply("/mnt/empty:/state:ro", 1)
        said = apply("/mnt/full:/state", 1)
        expect("the owners", [(top / name).stat().st_uid for name in ("empty", "full")], [0, 0])
        home.run(said.split("run this on the machine: ")[1].split(" (")[0])
        apply("/mnt/full:/state", 0)
        apply("/mnt/empty:/state", 0)


@contextlib.contextmanager
def released_cluster(engine_first: bool, flags: str) -> Iterator[tuple[Cluster, Engine, Json]]:
    """The last release runs a project with data."""
    with contextlib.ExitStack() as cleanup:
        home, registry = cleanup.enter_context(home_with_registry())
        c, engine, old = Cluster(home, registry), Engine(home.folder), released.build(release=released.LAST)
        cleanup.callback(lambda: engine.daemon.running and engine.daemon.stop())
        cleanup.callback(home.run, "paddock down --timeout 120s || true")   # while the Engine still runs
        home.env["MESOS_DOCKER_SOCKET"] = engine.socket
        if engine_first:
            engine.start()
        home.run(f"PATH={old}:$PATH paddock {UP} {flags}")
        db = {**c.service("db"), "volumes": ["rows:/state"]}
        c.apply("shop", "", 0, old / "paddock", db=db, web=c.service("web"))
        c.inside("/shop/db", "echo kept > /state/row; touch /tmp/first")
        yield c, engine, db


def upgrade(c: Cluster, db: Json) -> None:
    for daemon in c.home.daemons().values():
        os.kill(daemon["pid"], signal.SIGKILL)
        wait_for("it to end", lambda: not os.path.exists(f"/proc/{daemon['pid']}"))
    c.home.run("paddock up --timeout 120s")
    wait_for("the same container", lambda: c.inside("/shop/db", "ls /tmp/first"), step=1, tolerated=(Broken,))
    contains("the offer", c.apply("shop", db=db, web=c.service("web")), "nothing changes", "--upgrade")
    c.home.run("paddock app restart --timeout 60s --min-uptime 0 /shop/db")


def check_project(c: Cluster, engine: Engine, in_engine: int) -> None:
    expect("its user and data", c.inside("/shop/db", "id -u; cat /state/row").split(), ["0", "kept"])
    wait_for("its name", lambda: c.reaches("/shop/web", "db"), step=1)
    expect("containers in the Engine", len(engine.docker("ps -q").split()), in_engine)


@scenario
def later_engine_changes_no_project() -> None:
    with released_cluster(False, "--secure") as (c, engine, db):
        engine.start()
        upgrade(c, db)
        check_project(c, engine, 0)
        c.home.run("paddock down --timeout 120s; paddock up --timeout 120s")
        wait_for("the project", lambda: c.reaches("/shop/web", "db"), step=1, tolerated=(Broken,))
        check_project(c, engine, 0)
        c.apply("shop", "--upgrade", db=db, web={**c.service("web"), "pull_policy": "never"})
        check_project(c, engine, 0)
        c.apply("shop", db=db, web={**c.service("web"), "x-paddock": {"engine": True}})
        check_project(c, engine, 1)


@scenario
def engine_keeps_its_definitions() -> None:
    with released_cluster(True, "") as (c, engine, db):
        upgrade(c, db)
        check_project(c, engine, 2)
        app = {"id": "/own", "cpus": 0.1, "mem": 32, "container": {"type": "DOCKER", "docker": {"image": db["image"]}},
               "networks": [{"mode": "container/bridge"}]}
        c.home.run(f"paddock app deploy --timeout 60s --min-uptime 0 - <<< '{json.dumps(app)}'")
        c.apply("shop", "--upgrade", db=db, web=c.service("web"))
        check_project(c, engine, 1)


if __name__ == "__main__":
    released.build(release=released.LAST)
    sys.exit(in_namespaces(lambda: run("compose-setbacks")))
