"""make compose-diff: the same projects run under the Docker Engine with Compose, and under Paddock.

Paddock's side is a team's operator on a secure cluster, whose agent has found that Engine. Each fact must be equal on
both sides, or stand with both values in the manual's table of differences. FACTS=1 prints all facts.
"""
import concurrent.futures
import contextlib
import functools
import json
import os
import re
import sys
from pathlib import Path

import small_images
from agent.container.images import Registry, logins
from agent.container.machine import Engine, contains, in_namespaces
from cli.apply_home import home_with_registry
from docs.home import PATIENT, Home
from lab import images
from lab.basics import ROOT
from lab.scenarios import SCENARIOS, Broken, expect, run, scenario
from projects import PROJECTS, Project, data_reboot
from sides import PASSWORD, TEAMS, Docker, Paddock, Side

PAGE = "docs/reference/compose.md"
SECTION = Path(ROOT, PAGE).read_text("utf-8").split("\n## Differences from Docker\n")[1].split("\n## ")[0]
ROWS = [row.split(" | ") for row in re.findall(r"^\| (.*) \|$", SECTION, re.M)[1:]]
DIFFERENCES = {fact: (docker, paddock) for fact, docker, paddock, _ in ROWS}
REAL_IMAGES = {"real_proxy": "nginx", "real_cache": "redis", "real_database": "postgres"}
AT_ONCE = 3
seen: set[str] = set()


def compare(home: Home, registry: Registry, engine: Engine, project: Project) -> None:
    if project.__name__ in REAL_IMAGES:
        images.push(registry, REAL_IMAGES[project.__name__])
    sides: list[Side] = [kind(home, registry, engine, project.__name__.replace("_", "-")) for kind in (Docker, Paddock)]
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            ours = pool.submit(project, sides[1])
            project(sides[0])   # an Engine ends with the thread that has started it
            ours.result()
        expect("Paddock's containers in the Engine", engine.docker("ps -aqf label=paddock.container"), "")
    finally:
        for side in sides:
            with contextlib.suppress(Broken):   # a failed release has left nothing
                side.down()
    judge(sides[0].facts, sides[1].facts)


def judge(docker: dict[str, str], paddock: dict[str, str]) -> None:
    faults = []
    for fact, value in docker.items():
        line = f"      {fact}: Docker {value!r}, Paddock {paddock[fact]!r}"
        if os.environ.get("FACTS"):
            print(line, flush=True)
        if not value or (value, paddock[fact]) != DIFFERENCES.get(fact, (value, value)):
            faults.append(line)
    seen.update(docker)
    if faults or not docker:
        raise Broken("\n".join([f"these facts are empty, or not as {PAGE} says:", *faults]))


def table() -> None:
    expect("differences that no project has shown", set(DIFFERENCES) - seen, set())


def start_cluster(home: Home) -> None:
    home.run("paddock up --secure --network --servers 1 --masters 1 --agents 1 --timeout 120s")
    contains("the agent", home.run("find .local -path '*/containerizer/features' -exec cat {} +"), "docker (")
    policy = {"rules": [{"users": [TEAMS[0]], "hostPaths": [f"{home.folder}/machine"]}]}
    home.run(f"{PATIENT}paddock admission set - <<< '{json.dumps(policy)}'")
    for team in TEAMS:
        home.run(f"{PATIENT}paddock user add {team} --role operator:/{team} --password-file - <<< '{PASSWORD}'")


def main() -> int:
    with home_with_registry() as (home, registry), contextlib.ExitStack() as cleanup:
        engine = Engine(home.folder)
        engine.start()
        cleanup.callback(engine.daemon.stop)
        cleanup.callback(engine.reload, live_restore=False)
        Path(home.folder, "config.json").write_text(logins(registry.host))
        home.env.update(MESOS_DOCKER_SOCKET=engine.socket, DOCKER_CONFIG=home.folder, COMPOSE_HTTP_TIMEOUT="240")
        small_images.push(registry)
        start_cluster(home)
        pool = concurrent.futures.ThreadPoolExecutor(AT_ONCE)
        cleanup.callback(pool.shutdown, cancel_futures=True)
        # The slow projects start first. The reboot runs alone, at the end.
        for project in sorted(reversed(PROJECTS), key=lambda each: each is data_reboot):
            name, job = project.__name__.replace("_", "-"), functools.partial(compare, home, registry, engine, project)
            is_chosen = name.startswith(tuple(os.environ.get("ONLY", "").split(",")))
            SCENARIOS[name] = job
            if is_chosen and project is not data_reboot:
                SCENARIOS[name] = pool.submit(job).result
        scenario(table)
        status = run("compose-diff")
    return status


if __name__ == "__main__":
    sys.exit(in_namespaces(main))
