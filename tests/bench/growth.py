"""make bench-growth: times commands and HTTP routes on a usual input and on one that is ten times as large.

Each size gets a new cluster of `paddock up --secure`. A row is marked if its time grows more than its input, and the
command then fails. PARTS=znodes,apps chooses among znodes, apps, tasks, records, files and consistency.
"""
import concurrent.futures
import functools
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Callable, Iterator

from lab.basics import BUILD, on_signals_exit, wait_for
from lab.bench_page import measured_today, write_section
from lab.ensemble import Ensemble
from lab.secure import SecureCluster

FACTOR = 10
GROWTH_MOST = 15            # This exceeds FACTOR, to allow for cache misses and noise.
NOTICEABLE_SECONDS = 0.1    # A shorter time is never marked.
USUAL = {"znodes": 20000, "apps": 100, "tasks": 20, "records": 90, "files": 2000, "consistency": 300}
PASSPHRASE = "a long enough passphrase"
SMALL_APP = {"cpus": 0.001, "mem": 32, "portDefinitions": [], "cmd": "exec sleep 3600"}

Steps = Iterator[tuple[str, Callable[[], object]]]


def commands(c: SecureCluster, *lines: str, stdin: str = "") -> Steps:
    """A word that begins with "./" names a file in the cluster's folder."""
    for line in lines:
        words = [word.replace("./", f"{c.folder}/", 1) if word.startswith("./") else word for word in line.split()]
        yield f"paddock {line}", functools.partial(c.paddock, *words, stdin=stdin)


def routes(c: SecureCluster, *paths: str) -> Steps:
    for path in paths:
        yield f"GET {path}", functools.partial(send, c, "GET", path, None)


def send(c: SecureCluster, method: str, path: str, body: Any) -> None:
    answer = c.request(method, c.url("gateway.1") + path, body, identity=c.admin)
    assert answer.status < 300, f"{method} {path}: {answer.status} {answer.text[:300]}"


def send_many(c: SecureCluster, count: int, request: Callable[[int], tuple[str, str, Any]]) -> None:
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda number: send(c, *request(number)), range(count)))


def backups(c: SecureCluster, *options: str) -> Steps:
    file = " ".join(["./backup --password-file=-", *options])
    yield from commands(c, f"backups save {file}", "backup --verify ./backup --password-file=-",
                        f"restore {file} --replace --dry-run", f"restore {file} --replace --yes", stdin=PASSPHRASE)


def znodes(c: SecureCluster, count: int) -> Steps:
    def migrate(*words: str) -> None:
        subprocess.run([f"{BUILD}/zk-migrate", *words, f"--state-dir={c.folder}/migrate"], check=True,
                       stdout=subprocess.DEVNULL)

    with Ensemble("ours", 1, tuned=False) as first, Ensemble("ours", 1, tuned=False) as second:
        source, target = first.start().hosts(), second.start().hosts()
        c.paddock("bench", "-S", source, "fill", "-n", str(count), "--dirs=1", "-c", "16", "-p", "16")
        yield "zk-migrate export", lambda: migrate("export", f"{c.folder}/export", f"--source={source}")
        yield "zk-migrate import", lambda: migrate("import", f"{c.folder}/export", f"--target={target}")
        yield "zk-migrate compare", lambda: migrate("compare", source, target)
        lines = c.paddock("zk", "export", "-S", source, "/fill")
    yield from commands(c, "zk import", "zk import --exact", stdin=lines)
    yield from commands(c, "zk ls -R /fill", "zk tree /fill", "zk count /fill", "zk du /fill", "zk export /fill",
                        "zk setquota -n 10000000 /fill", "status")
    yield from routes(c, "/paddock/v1/znode?path=/fill", "/paddock/v1/znode/sizes?path=/fill")
    yield from backups(c, "--znodes")
    yield from commands(c, "zk deleteall /fill")
    yield from commands(c, "restore ./backup --password-file=- --path=/fill --yes", stdin=PASSPHRASE)


def apps(c: SecureCluster, count: int) -> Steps:
    services = {f"s{n}": {"image": "busybox", "environment": {"NEXT": f"s{(n + 1) % count}"}, "expose": [80],
                          "depends_on": [f"s{n // 2}"] if n else []} for n in range(count)}
    Path(c.folder, "compose.yaml").write_text(json.dumps({"name": "shop", "services": services}))
    for version in "12":
        Path(c.folder, f"apps{version}.json").write_text(json.dumps([
            {**SMALL_APP, "id": f"/shop/team{n // 20}/app{n}", "instances": 0, "env": {"VERSION": version}}
            for n in range(count)]))
    yield from commands(c, "apply --render ./compose.yaml", "apply --dry-run ./apps1.json",
                        "apply --min-uptime=0 ./apps1.json", "apply --min-uptime=0 ./apps2.json", "app list",
                        "app show /shop/team0/app0", "app history /shop/team0/app0", "app scale /shop/team0/app0 0",
                        "status", "events", "security check")
    yield from routes(c, "/marathon/v2/apps?embed=apps.tasks", "/marathon/v2/groups", "/marathon/v2/releases",
                      "/marathon/v2/routing", "/marathon/v2/eventlog", "/paddock/v1/troubles")
    yield from backups(c)
    yield "DELETE /marathon/v2/groups", lambda: send(c, "DELETE", "/marathon/v2/groups?force=true", None)


def tasks(c: SecureCluster, count: int) -> Steps:
    def wait_for_tasks(number: int) -> None:
        wait_for(f"{number} tasks", lambda: len(c.running_tasks("/many")) == number, 300, 0.05)

    send(c, "POST", "/marathon/v2/apps", {**SMALL_APP, "id": "/many", "instances": count})
    yield "all instances start", lambda: wait_for_tasks(count)
    yield from commands(c, "tasks", "app show /many", "app logs /many", "agents", "frameworks", "status")
    yield from routes(c, "/mesos/state", "/mesos/tasks", "/marathon/v2/tasks", "/paddock/v1/targets",
                      "/system/health/v1/report")
    yield from commands(c, "app restart --min-uptime=0 /many", "app scale /many 0")


def records(c: SecureCluster, count: int) -> Steps:
    job = {"run": {"cmd": "true", "cpus": 0.01, "mem": 32, "disk": 0}}
    kinds: dict[str, Callable[[int], tuple[str, str, Any]]] = {
        "secrets": lambda n: ("PUT", f"/secrets/v1/secret/default/team{n // 20}/secret{n}", {"value": f"value {n}"}),
        "groups": lambda n: ("PUT", f"/acs/api/v1/groups/group{n}", {"description": "a team"}),
        "jobs": lambda n: ("POST", "/service/metronome/v1/jobs", {**job, "id": f"team{n // 20}.job{n}"})}
    for kind, request in kinds.items():
        yield f"{kind} are added over HTTP", functools.partial(send_many, c, count, request)
    yield from commands(c, "secret list", "user list", "job list", "job show team0.job0", "audit", "status")
    yield from routes(c, "/service/metronome/v1/jobs?embed=history", "/acs/api/v1/groups", "/audit/v1/verification")
    yield from backups(c)


def files(c: SecureCluster, count: int) -> Steps:
    volume = {"containerPath": "data", "mode": "RW", "persistent": {"size": 1000}}
    c.deploy({**SMALL_APP, "id": "/db", "mem": 512, "labels": {"PADDOCK_BACKUP_PREPARE": "true"},
              "container": {"type": "MESOS", "volumes": [volume]}})
    c.paddock("exec", "/db", "--", "sh", "-c", f"head -c {count}k /dev/urandom | split -a 5 -b 1k - data/")
    Path(c.folder, "repository").mkdir()
    c.paddock("backups", "schedule", f"{c.folder}/repository", "--volumes=/", "--password-file=-", stdin=PASSPHRASE)
    yield from commands(c, "cp /db:data/. ./copy", "volume export /db ./volume.tar", "volume list", "backups run")
    yield from commands(c, "backups verify ./repository --password-file=-",
                        "backups restore ./repository --password-file=- --only=/db --yes", stdin=PASSPHRASE)


def consistency(c: SecureCluster, count: int) -> Steps:
    yield "paddock consistency --time=5s", lambda: c.paddock("consistency", "--time=5s", f"--rate={count}",
                                                             f"--out={c.folder}/report")


PARTS = {part.__name__: part for part in (znodes, apps, tasks, records, files, consistency)}


def measure(part: str, count: int) -> dict[str, float]:
    seconds = {}
    with SecureCluster(options=["--no-map"]) as cluster:
        for label, step in PARTS[part](cluster, count):
            begun = time.monotonic()
            step()
            seconds[label] = time.monotonic() - begun
    return seconds


def main() -> int:
    on_signals_exit()
    lines = [measured_today(), "", "| input | step | usual | ten times | growth | |", "|---|---|--:|--:|--:|---|"]
    marked = 0
    for part in os.environ.get("PARTS", ",".join(PARTS)).split(","):
        usual, large = measure(part, USUAL[part]), measure(part, FACTOR * USUAL[part])
        for label, seconds in large.items():
            is_marked = seconds > max(NOTICEABLE_SECONDS, GROWTH_MOST * usual[label])
            marked += is_marked
            lines.append(f"| {USUAL[part]:,} {part} | {label} | {usual[label]:.3f} s | {seconds:.3f} s | "
                         f"{seconds / usual[label]:.1f} | {'grows faster' * is_marked} |")
            print(lines[-1], flush=True)
    if "PARTS" not in os.environ:
        write_section("bench-growth", lines)
    return 1 if marked else 0


if __name__ == "__main__":
    sys.exit(main())
