"""Backups with volumes in a repository of restic, and what happens when one fails."""
import json
import os
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import pytest

from lab.basics import BUILD, wait_for
from lab.disks import new_disk
from lab.secure import SecureCluster

pytestmark = [pytest.mark.release, pytest.mark.isolated("network"), pytest.mark.needs("root", "restic")]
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
    assert (done.returncode != 0, says in done.stdout + done.stderr) == (True, True), done.stdout + done.stderr


def deploy(c: SecureCluster, *definitions: dict[str, Any]) -> None:
    for definition in definitions:
        c.paddock("app", "deploy", "-", stdin=json.dumps(definition))


def settle(c: SecureCluster) -> None:
    wait_for("the deployments", lambda: not c.get(c.url("marathon.1") + "/v2/deployments"), seconds=120, step=0.3)


def findings(c: SecureCluster) -> list[str]:
    """Returns what each task that has ever started found in its volume."""
    outputs = [Path(top, "stdout") for top, _, files in os.walk(Path(c.dir, "agent.1")) if "stdout" in files]
    return sorted(line for path in outputs for line in path.read_text().splitlines() if line.startswith("found"))


def test_volumes_come_back_consistent() -> None:
    with tempfile.TemporaryDirectory() as repository:
        with SecureCluster(options=["--no-map"], flags={"agent.1": ["--attributes=rack:old"]}) as c:
            deploy(c, DB, LIVE, POD, {**LIVE, "id": "/shop/a-pinned", "constraints": [["rack", "IS", "old"]]})
            live = c.running_tasks("/shop/live")[0]["id"]
            backups(c, "schedule", repository, "--volumes=shop")
            c.paddock("backups", "run")
            settle(c)
            assert (len(c.running_tasks("/shop/db")), c.running_tasks("/shop/live")[0]["id"]) == (1, live), "the tasks"
            assert c.paddock("exec", live, "ls", "data/") == "", "what the last command has left"
        with SecureCluster(options=["--no-map"]) as c:
            fails(c, "/shop/a-pinned and its data are not restored", "restore", repository, "--password-file=-",
                  "--wait=20s")
            wait_for("three tasks", lambda: len(findings(c)) >= 3, seconds=120, step=0.5)
            assert findings(c) == ["found dumped", "found flushed", "found flushed"], "what the tasks found"
            archive = subprocess.check_output([f"{BUILD}/paddock", "backups", "export", repository, "shop/a-pinned",
                                               "--password-file=-"], input=PASSPHRASE.encode())
            assert subprocess.check_output(["tar", "-xO"], input=archive) == b"dumped\n", "the archive"
            c.paddock("exec", "db.shop", "--", "sh", "-c", "echo newer >data/rows")
            fails(c, "keeps their present data", "restore", repository, "--password-file=-", "--replace", "--wait=1s")
            assert c.paddock("exec", "db.shop", "cat", "data/rows") == "newer\n", "the data after a second restore"


def test_failures_are_told_and_delete_nothing() -> None:
    with tempfile.TemporaryDirectory() as repository, SecureCluster(options=["--no-map"]) as c:
        def states() -> list[bool]:
            return [each["complete"] for each in json.loads(backups(c, "list", repository, "--json"))]

        deploy(c, DB)
        fails(c, "names no app", "schedule", repository, "--volumes=/shpo")
        fails(c, "dayly", "schedule", repository, "--volumes=/", "--keep=dayly=3", "--password-file=-")
        backups(c, "schedule", repository, "--volumes=/", "--keep=last=1")
        c.paddock("backups", "run")
        settle(c)

        with subprocess.Popen([f"{BUILD}/paddock", "backups", "run"], env=c.env, stderr=subprocess.PIPE) as command:
            assert command.stderr is not None
            next(line for line in command.stderr if b"stopping /shop/db" in line)
            command.terminate()
            command.communicate()
        settle(c)
        assert len(c.running_tasks("/shop/db")) == 1, "the tasks after an interrupted backup"

        deploy(c, {**DB, "labels": {"PADDOCK_BACKUP_PREPARE": "test -e data/ready"}})
        fails(c, "ended with status 1", "run")
        assert states() == [True, False], "the backups"
        assert "scheduled backup has failed" in c.run("status").stdout, "paddock status"
        metrics = c.request("GET", c.url("gateway.1") + "/metrics", identity=c.admin).text
        assert "\npaddock_backup_problems 1\n" in metrics, "the metric"

        c.paddock("exec", "db.shop", "touch", "data/ready")
        c.paddock("backups", "run")
        c.paddock("backups", "status")
        assert (states(), len(os.listdir(f"{repository}/snapshots"))) == ([True], 2), "backups, and restic's snapshots"
        backups(c, "verify", repository)
        fails(c, "another passphrase", "list", repository, "--password-file=-", stdin="wrong")


def still(name: str, prepare: str = "true") -> dict[str, Any]:
    """Returns an app whose files change only when the test writes them."""
    return {"id": f"/shop/{name}", "cmd": "exec sleep 600", **TASK, "container": VOLUME,
            "labels": {"PADDOCK_BACKUP_PREPARE": prepare, "PADDOCK_BACKUP_FINISH": "touch finished"}}


def inside(c: SecureCluster, name: str, command: str) -> str:
    task = wait_for(f"a task of {name}", lambda: c.running_tasks(f"/shop/{name}"))[0]
    return c.paddock("exec", task["id"], "--", "sh", "-c", command).strip()


def exported(repository: str, name: str) -> bytes:
    archive = subprocess.check_output([f"{BUILD}/paddock", "backups", "export", repository, f"shop/{name}",
                                       "--password-file=-"], input=PASSPHRASE.encode(), stderr=subprocess.DEVNULL)
    return subprocess.check_output(["tar", "-xO"], input=archive).strip()


def says(text: str, *parts: str) -> None:
    assert [part for part in parts if part not in text] == [], f"what is missing in {text}"


def test_one_app_spoils_no_other_backup() -> None:
    with tempfile.TemporaryDirectory() as repository, SecureCluster(options=["--no-map"]) as c:
        def write(text: str, hook: str) -> None:
            inside(c, "bad", f"echo {text} >data/rows; echo '{hook}' >hook; rm -f finished")
            inside(c, "good", f"echo {text} >data/rows")

        says(c.run("backup", "--verify", "run").stderr, "Did you mean paddock backups run?")
        deploy(c, still("bad", ". ./hook"), still("good"))
        backups(c, "schedule", repository, "--volumes=shop", "--keep=last=1", "--stop-limit=10s")
        for text, status in (("first", 0), ("second", 1)):
            write(text, f"exit {status}")
            assert c.run("backups", "run").returncode == status, f"the {text} run"
        assert (exported(repository, "good"), exported(repository, "bad")) == (b"second", b"first"), "the data"

        write("third", "sleep 600")
        fails(c, "longer than --stop-limit", "run")
        says(c.run("backups", "status").stdout, "saved       /shop/good", "failed      /shop/bad")
        assert [each.get("lacks") for each in json.loads(backups(c, "list", repository, "--json"))] == \
            [[], ["/shop/bad"]], "the backups"

        write("fourth", "touch begun; sleep 600")
        backups(c, "schedule", repository, "--volumes=shop/bad")
        with subprocess.Popen([f"{BUILD}/paddock", "backups", "run"], env=c.env, stderr=subprocess.PIPE) as command:
            inside(c, "bad", "until test -e begun; do sleep 0.2; done")
            c.paddock("backups", "cancel")
            says(command.communicate()[1].decode(), "it was cancelled")
        inside(c, "bad", "test -e finished")
        c.paddock("backups", "unschedule")

        old_tasks = {c.running_tasks(f"/shop/{name}")[0]["id"] for name in ("good", "bad")}
        backups(c, "restore", repository, "--only=shop", "--yes")
        assert old_tasks.isdisjoint(task["id"] for name in ("good", "bad") for task in c.running_tasks(f"/shop/{name}"))
        assert [inside(c, name, "cat data/rows") for name in ("good", "bad")] == ["third", "first"], "the restored data"


def test_one_app_goes_back_with_its_secret() -> None:
    with tempfile.TemporaryDirectory() as repository, SecureCluster(options=["--no-map"]) as c:
        def write(text: str) -> None:
            c.paddock("secret", "set", "shop/key", stdin=text)
            inside(c, "db", f"echo {text} >data/rows")

        def found() -> list[str]:
            settle(c)
            return [inside(c, "db", "cat data/rows"), c.paddock("secret", "get", "shop/key").strip()]

        c.paddock("secret", "set", "shop/key", stdin="none")
        deploy(c, {**still("db"), "env": {"S": {"secret": "s"}}, "secrets": {"s": {"source": "shop/key"}}},
               still("other"))
        backups(c, "schedule", repository, "--volumes=shop/db", "--no-volumes")
        for text in ("monday", "tuesday"):
            write(text)
            c.paddock("backups", "run")
        write("today")
        said = backups(c, "restore", repository, "--replace")
        says(said, "shop/key has changed since the backup. It keeps today's value")
        assert "the volumes of 1 service" not in said, said
        says(backups(c, "restore", repository, "--only=shop/db", "--dry-run"), "in place of today's", "goes back")
        fails(c, "confirm with --yes", "restore", repository, "--only=shop/db", "--password-file=-")
        assert found() == ["today", "today"], "data and secret"

        other = c.running_tasks("/shop/other")
        monday = json.loads(backups(c, "list", repository, "--json"))[0]["time"]
        says(backups(c, "restore", repository, "--only=shop/db", f"--time={monday}", "-y"), "the volumes of 1 service")
        assert found() == ["monday", "monday"], "data and secret"

        c.paddock("app", "rm", "shop/db")
        fails(c, "names no app", "run")
        backups(c, "restore", repository, "--only=shop/db", "--yes")
        assert found() == ["tuesday", "tuesday"], "what a removed app gets"
        assert c.running_tasks("/shop/other") == other, "the other app"


def test_a_dead_run_and_a_dead_machine() -> None:
    with tempfile.TemporaryDirectory() as repository, SecureCluster(agents=2, options=["--no-map"]) as c:
        deploy(c, DB)
        backups(c, "schedule", repository, "--volumes=/")
        c.paddock("backups", "run")
        settle(c)
        with subprocess.Popen([f"{BUILD}/paddock", "backups", "run"], env=c.env, stderr=subprocess.DEVNULL) as command:
            wait_for("the stop", lambda: not c.running_tasks("/shop/db"), seconds=120, step=0.1)
            command.kill()
        wait_for("the end of the hold", lambda: c.running_tasks("/shop/db"), seconds=90, step=1)
        wait_for("the status", lambda: "backup has failed" in c.run("status").stdout, seconds=90, step=3)

        agent = c.running_tasks("/shop/db")[0]["slaveId"]
        c.watched.pop(c.get(c.url("marathon.1") + "/v2/volumes")["persistent"][0]["host"])  # A gone agent ends.
        gone = {"type": "MARK_AGENT_GONE", "mark_agent_gone": {"agent_id": {"value": agent}}}
        assert c.request("POST", c.url("master.1") + "/api/v1", gone, identity=c.admin).status == 200, "the call"
        wait_for("the loss", lambda: agent not in [task["slaveId"] for task in c.running_tasks("/shop/db")], 120, 0.3)
        backups(c, "restore", repository, "--only=shop/db", "--yes")
        settle(c)
        assert inside(c, "db", "cat data/rows") == "flushed", "the data"
        c.paddock("backups", "run")


def test_a_missing_full_or_damaged_repository() -> None:
    with new_disk(64) as disk, SecureCluster(options=["--no-map"]) as c:
        share, away = disk.place / "share", disk.place / "away"
        # All backups share the zeros, so only a rewrite frees the first pack. The fourth backup needs that room.
        fill = "(head -c {}000000 /dev/urandom | base64; head -c 1100000 /dev/zero) >data/rows"
        share.mkdir()
        deploy(c, still("db"))
        backups(c, "schedule", str(share), "--volumes=/")
        for _ in range(3):
            inside(c, "db", fill.format(3))
            c.paddock("backups", "run")

        share.rename(away)
        share.mkdir()
        backups(c, "schedule", str(share), "--volumes=/", "--keep=last=9")
        fails(c, "is it mounted?", "run")
        assert os.listdir(share) == [], "the mount point"
        subprocess.check_output(["restic", "-r", share, "init"], env={**c.env, "RESTIC_PASSWORD": PASSPHRASE.strip()})
        fails(c, "is not the repository of the earlier backups", "run")
        share.rename(disk.place / "foreign")
        away.rename(share)

        inside(c, "db", fill.format(4))
        disk.fill(leave_mib=1)  # Without that, the disk would stay full whatever is deleted.
        subprocess.run(["cp", "/dev/zero", disk.place / "rest"], stderr=subprocess.DEVNULL)
        backups(c, "schedule", str(share), "--volumes=/", "--keep=last=1")
        c.paddock("backups", "run")

        max(share.glob("data/*/*"), key=lambda pack: pack.stat().st_size).unlink()
        fails(c, "has lost data", "export", str(share), "shop/db", "--password-file=-")
        c.paddock("backups", "run")
        assert exported(str(share), "db").decode() == inside(c, "db", "cat data/rows"), "the data is the same"
