"""make compose-check: a Compose project keeps what it would keep under Docker, on a local cluster."""
import contextlib
import json
import sys
from pathlib import Path
from typing import Any, Iterator

from agent.container.images import Registry
from agent.container.machine import contains, in_namespaces
from apply_home import ask, home_with_registry
from docs.home import Home
from lab import released
from lab.basics import wait_for
from lab.scenarios import expect, run, scenario
from lab.web import Json

SERVE = "echo hello > /tmp/index.html; httpd -h /tmp; trap exit TERM; sleep 3000 & wait"


class Cluster:
    def __init__(self, home: Home, registry: Registry) -> None:
        self.home, self.registry = home, registry

    def service(self, name: str, script: str = SERVE, **config: Any) -> Json:
        return {"image": self.registry.push(name, Env=["PATH=/bin"], Cmd=["sh", "-c", script], **config),
                "mem_limit": "32m"}

    def apply(self, project: str, flags: str = "", status: int = 0, program: object = "paddock",
              **services: Json) -> str:
        file = {"name": project, "services": services, "volumes": {"rows": {}}}
        Path(self.home.folder, "compose.yaml").write_text(json.dumps(file))
        return self.home.run(f"s=0; {program} apply --timeout 60s --min-uptime 1s --crash-timeout 2s {flags} 2>&1 "
                             f"|| s=$?; [ $s = {status} ]")

    def inside(self, app: str, script: str) -> str:
        return self.home.run(f"paddock exec {app} -- sh -c '{script}'").strip()

    def tasks(self, app: str) -> list[str]:
        return [task["id"] for task in ask(self.home, f"8080/v2/apps{app}")["app"]["tasks"]]

    def reaches(self, app: str, host: str) -> bool:
        return self.inside(app, f"timeout 3 wget -qO- {host} 2>/dev/null || true") == "hello"


@contextlib.contextmanager
def cluster() -> Iterator[Cluster]:
    with home_with_registry() as (home, registry):
        home.run("paddock up --network --servers 1 --masters 1 --agents 1 --timeout 120s")
        yield Cluster(home, registry)


@scenario
def data_lasts() -> None:
    with cluster() as c:
        c.home.run("mkdir uploads; echo logo > uploads/logo")
        db = {**c.service("db", Volumes={"/state/": {}}), "volumes": ["./uploads:/uploads"]}
        c.apply("shop", "-f compose.yaml", db=db)
        expect("the surroundings", c.inside("/shop/db", "pwd; cat /proc/1/comm /uploads/logo; "
                                            "touch /uploads/new 2>/dev/null || echo refused").split(),
               ["/", "sh", "logo", "refused"])
        c.inside("/shop/db", "echo kept > /state/$(hostname)")
        contains("a broken update", c.apply("shop", status=1, db={**db, "command": "false"}), "as it was before")
        expect("the data after it", c.inside("/shop/db", "cat /state/$(hostname)"), "kept")
        c.apply("shop", db={**db, "volumes": ["rows:/state"]})
        expect("the data under its new name", c.inside("/shop/db", "cat /state/$(hostname)"), "kept")

        named = {**db, "volumes": ["rows:/state"]}
        contains("the same file", c.apply("shop", db=named), "nothing changes")
        c.apply("shop", store=named)
        expect("the data of a renamed service", c.inside("/shop/store", "cat /state/db"), "kept")


@scenario
def first_volume_goes_back() -> None:
    with cluster() as c:
        web = c.service("web")
        c.apply("shop", web=web)
        for script in ("exit 1", "sleep 4; exit 1"):  # during its deployment, and after it
            broken = c.service("next", script, Volumes={"/state": {}})
            contains("a broken image with a VOLUME", c.apply("shop", "--min-uptime 9s", 1, web=broken),
                     "as it was before")
            expect("the old version serves", c.reaches("/shop/web", "127.0.0.1"), True)
        c.apply("shop", web=web)


@scenario
def releases_name_their_images() -> None:
    with cluster() as c:
        def version(number: int) -> Json:
            return c.service("web", f"echo {number} > /tmp/version; {SERVE}")

        contains("a missing image", c.apply("shop", "--dry-run", 1, web={"image": f"{c.registry.host}/absent"}),
                 "cannot be read")
        c.apply("shop", web=version(1))
        contains("a moved tag", c.apply("shop", web=version(2)), "nothing changes")
        web = {**version(2), "pull_policy": "always", "environment": {"DB_PASSWORD": "second-word"}}
        plan = c.apply("shop", web=web)
        expect("the name and the value in the plan", ("DB_PASSWORD" in plan, "second-word" in plan), (True, False))
        serving = c.tasks("/shop/web")
        c.apply("shop", "--wait 20m", web=web)
        c.service("web", "exit 1")
        c.apply("shop", status=1, web=web)
        expect("the tasks after a longer wait and a broken image", c.tasks("/shop/web"), serving)
        expect("the pulled version", c.inside("/shop/web", "cat /tmp/version"), "2")
        for _ in range(2):
            c.home.run("paddock app rollback --timeout 60s --group shop")
        expect("the version after the rollbacks", c.inside("/shop/web", "cat /tmp/version"), "1")


@scenario
def released_project_changes_only_when_asked() -> None:
    with cluster() as c:
        services = {"db": c.service("db", Volumes={"/state": {}}), "web": c.service("web")}
        c.apply("shop", "", 0, released.build(release=released.LAST) / "paddock", **services)
        c.apply("other", web=services["web"])
        said = c.apply("shop", "", 0, "paddock", **services)
        contains("the released project", said, "nothing changes")
        contains("the offer", said, "--upgrade")
        db = "db.shop.paddock.internal"
        wait_for("another project to reach it", lambda: c.reaches("/other/web", db))

        c.apply("shop", "--upgrade", 0, "paddock", **services)
        wait_for("its own service to reach it", lambda: c.reaches("/shop/web", db))
        expect("another project reaches it", c.reaches("/other/web", db), False)
        services["db"]["x-paddock"] = {"allow": ["/other"]}
        contains("an allowed project", c.apply("shop", "", 0, "paddock", **services), "without a restart")
        wait_for("that project to reach it", lambda: c.reaches("/other/web", db))


if __name__ == "__main__":
    released.build(release=released.LAST)
    sys.exit(in_namespaces(lambda: run("compose")))
