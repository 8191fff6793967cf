"""make backup-schedule-check: backups with volumes in a repository of restic, and what happens when one fails."""
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from lab.basics import BUILD, need, wait_for
from lab.scenarios import expect, run, scenario
from lab.secure import SecureCluster

need("/usr/bin/restic", "restic")
PASSPHRASE = "a long enough passphrase\n"
TASK: dict[str, Any] = {"cpus": 0.1, "mem": 32}
VOLUME = {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}
# It says what it finds at its start, and writes its data only when it is stopped.
COMMAND = "trap 'echo flushed >data/rows; exit' TERM; echo found $(cat data/*); sleep 600 & wait"
DB = {"id": "/shop/db", "cmd": COMMAND, **TASK, "container": VOLUME}
LIVE = {**DB, "id": "/shop/live",
        "labels": {"PADDOCK_BACKUP_PREPARE": "echo dumped >data/dump", "PADDOCK_BACKUP_FINISH": "rm data/dump"}}
POD = {"id": "/shop/pod", "volumes": [{"name": "v", "persistent": {"size": 10}}],
       "containers": [{"name": "one", "resources": TASK, "exec": {"command": {"shell": COMMAND}},
                       "volumeMounts": [{"name": "v", "mountPath": "data"}]}]}


def backups(c: SecureCluster, *args: str) -> str:
    return c.paddock("backups", *args, "--password-file=-", stdin=PASSPHRASE)


def fails(c: SecureCluster, says: str, *args: str, stdin: str = PASSPHRASE) -> None:
    done = c.run("backups", *args, stdin=stdin)
    expect(done.stdout + done.stderr, (done.returncode != 0, says in done.stdout + done.stderr), (True, True))


def deploy(c: SecureCluster, *definitions: dict[str, Any]) -> None:
    for definition in definitions:
        c.paddock("app", "deploy", "-", stdin=json.dumps(definition))


def settle(c: SecureCluster) -> None:
    wait_for("the deployments", lambda: not c.get(c.url("marathon.1") + "/v2/deployments"), seconds=120, step=0.3)


def findings(c: SecureCluster) -> list[str]:
    """Returns what each task that has ever started found in its volume."""
    outputs = [Path(top, "stdout") for top, _, files in os.walk(Path(c.dir, "agent.1")) if "stdout" in files]
    return sorted(line for path in outputs for line in path.read_text().splitlines() if line.startswith("found"))


@scenario
def volumes_come_back_consistent() -> None:
    with tempfile.TemporaryDirectory() as repository:
        with SecureCluster(options=["--no-map"], flags={"agent.1": ["--attributes=rack:old"]}) as c:
            deploy(c, DB, LIVE, POD, {**LIVE, "id": "/shop/a-pinned", "constraints": [["rack", "IS", "old"]]})
            live = c.running_tasks("/shop/live")[0]["id"]
            backups(c, "schedule", repository, "--volumes=shop")
            c.paddock("backups", "run")
            settle(c)
            expect("the tasks", (len(c.running_tasks("/shop/db")), c.running_tasks("/shop/live")[0]["id"]), (1, live))
            expect("what the last command has left", c.paddock("exec", live, "ls", "data/"), "")
        with SecureCluster(options=["--no-map"]) as c:
            fails(c, "/shop/a-pinned and its data are not restored", "restore", repository, "--password-file=-",
                  "--wait=20s")
            wait_for("three tasks", lambda: len(findings(c)) >= 3, seconds=120, step=0.5)
            expect("what the tasks found", findings(c), ["found dumped", "found flushed", "found flushed"])
            archive = subprocess.check_output([f"{BUILD}/paddock", "backups", "export", repository, "shop/a-pinned",
                                               "--password-file=-"], input=PASSPHRASE.encode())
            expect("the archive", subprocess.check_output(["tar", "-xO"], input=archive), b"dumped\n")
            c.paddock("exec", "db.shop", "--", "sh", "-c", "echo newer >data/rows")
            fails(c, "keeps their present data", "restore", repository, "--password-file=-", "--replace", "--wait=1s")
            expect("the data after a second restore", c.paddock("exec", "db.shop", "cat", "data/rows"), "newer\n")


@scenario
def failures_are_told_and_delete_nothing() -> None:
    with tempfile.TemporaryDirectory() as repository, SecureCluster(options=["--no-map"]) as c:
        def states() -> list[bool]:
            return [each["complete"] for each in json.loads(backups(c, "list", repository, "--json"))]

        deploy(c, DB)
        fails(c, "names no app", "schedule", repository, "--volumes=/shpo")
        fails(c, "dayly", "schedule", repository, "--keep=dayly=3", "--password-file=-")
        backups(c, "schedule", repository, "--volumes=/", "--keep=last=1")
        c.paddock("backups", "run")
        settle(c)

        with subprocess.Popen([f"{BUILD}/paddock", "backups", "run"], env=c.env, stderr=subprocess.PIPE) as command:
            assert command.stderr is not None
            next(line for line in command.stderr if b"stopping /shop/db" in line)
            command.terminate()
            command.communicate()
        settle(c)
        expect("the tasks after an interrupted backup", len(c.running_tasks("/shop/db")), 1)

        deploy(c, {**DB, "labels": {"PADDOCK_BACKUP_PREPARE": "test -e data/ready"}})
        fails(c, "ended with status 1", "run")
        expect("the backups", states(), [True, False])
        expect("paddock status", "scheduled backup has failed" in c.run("status").stdout, True)
        metrics = c.request("GET", c.url("gateway.1") + "/metrics", identity=c.admin).text
        expect("the metric", "\npaddock_backup_problems 1\n" in metrics, True)

        c.paddock("exec", "db.shop", "touch", "data/ready")
        c.paddock("backups", "run")
        c.paddock("backups", "status")
        expect("backups, and restic's snapshots", (states(), len(os.listdir(f"{repository}/snapshots"))), ([True], 2))
        backups(c, "verify", repository)
        fails(c, "another passphrase", "list", repository, "--password-file=-", stdin="wrong")


sys.exit(run("backup schedule"))
