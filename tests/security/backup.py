"""make backup-check: a backup of one cluster is restored into a new one, which shares no key with it."""
import json
import os
import sys
import tempfile
from pathlib import Path
from typing import Any

from lab.basics import wait_for
from lab.scenarios import expect, run, scenario
from lab.secure import SecureCluster

PASSPHRASE = "a long enough passphrase\n"
SECRET = "value that is in no file"
TASK: dict[str, Any] = {"cpus": 0.1, "mem": 32}
WEB = {"id": "/shop/web", "cmd": 'echo "has $DB"; sleep 600', **TASK, "env": {"DB": {"secret": "db"}},
       "secrets": {"db": {"source": "shop/db"}}, "dependencies": ["/top"]}
POD = {"id": "/shop/pair", "containers": [{"name": "one", "resources": TASK,
                                           "exec": {"command": {"shell": "sleep 600"}}}]}
NIGHTLY = {"id": "shop.nightly", "run": {"cmd": "true", "disk": 0, **TASK},
           "schedules": [{"id": "night", "cron": "0 3 1 1 *", "timezone": "Europe/Berlin"}]}
PARENT = {"name": "z-parent", "command": "true", "schedule": "R/2999-01-01T00:00:00Z/P1D"}
CHILD = {"name": "a-child", "command": "true", "parents": ["z-parent"]}


def send(c: SecureCluster, method: str, path: str, body: Any) -> None:
    answer = c.request(method, c.url("gateway.1") + path, body, identity=c.admin)
    expect(f"{method} {path}: {answer.text[:300]}", answer.status // 100, 2)


def without_versions(value: Any) -> Any:
    if isinstance(value, dict):
        return {k: without_versions(v) for k, v in value.items() if k not in ("version", "versionInfo")}
    return [without_versions(v) for v in value] if isinstance(value, list) else value


def definitions(c: SecureCluster) -> dict[str, Any]:
    paths = ("/marathon/v2/groups?embed=group.groups&embed=group.apps", "/marathon/v2/pods", "/mesos/weights",
             "/service/metronome/v1/jobs?embed=schedules", "/service/metronome/scheduler/jobs", "/acs/api/v1/users",
             "/audit/v1/settings", "/mesos/paddock/priorities")
    state = {path: without_versions(c.get(c.url("gateway.1") + path)) for path in paths}
    state["quota"] = [(q["role"], q["limit"]) for q in json.loads(c.paddock("quota", "--json"))]
    return state


def fill(c: SecureCluster) -> None:
    c.add_user("alice", "operator:/shop")
    c.paddock("secret", "set", "shop/db", stdin=SECRET)
    c.paddock("quota", "shop", "cpus=1.5", "mem=512")
    c.paddock("priority", "shop", "100")
    c.paddock("audit", "settings", "keep_days=30")
    send(c, "PUT", "/mesos/weights", [{"role": "shop", "weight": 2}])
    c.deploy({"id": "/top", "cmd": "sleep 600", **TASK})
    c.deploy(WEB)
    send(c, "POST", "/marathon/v2/pods", POD)
    send(c, "POST", "/service/metronome/v0/scheduled-jobs", NIGHTLY)
    send(c, "POST", "/service/metronome/scheduler/iso8601", PARENT)
    send(c, "POST", "/service/metronome/scheduler/dependency", CHILD)


def refused(c: SecureCluster, status: int, says: str, *args: str, stdin: str = PASSPHRASE) -> None:
    done = c.run(*args, "--password-file=-", stdin=stdin)
    expect(f"paddock {args[0]}: {done.stderr}", (done.returncode, says in done.stderr), (status, True))


@scenario
def restore_on_a_new_cluster() -> None:
    with tempfile.TemporaryDirectory() as folder:
        file, other = Path(folder, "cluster.backup"), Path(folder, "other")
        with SecureCluster() as c:
            fill(c)
            before, first_password = definitions(c), c.first_password()
            other.write_text("notes")
            refused(c, 2, "is not a backup", "backup", str(other))
            refused(c, 2, "12 characters", "backup", str(file), stdin="short")
            refused(c, 4, "403", "backup", str(file), "--login=alice:password of alice")
            said = c.paddock("backup", str(file), "--password-file=-", stdin=PASSPHRASE)
            expect(said, "2 apps, 1 pod, 3 jobs, 1 secret, 1 quota" in said, True)
        content = file.read_bytes()
        expect("clear text in the backup", [w for w in (SECRET, "alice", "sleep") if w.encode() in content], [])
        expect("the file's mode", os.stat(file).st_mode & 0o777, 0o600)

        with SecureCluster() as c:
            refused(c, 4, "passphrase is wrong", "restore", str(file), stdin="another passphrase")
            other.write_bytes(content[:-1])
            refused(c, 1, "damaged or cut off", "restore", str(other))
            other.write_bytes(content.replace(b"backup 1", b"backup 2", 1))
            refused(c, 2, "later version", "restore", str(other))

            c.paddock("restore", str(file), "--password-file=-", f"--login=admin:{c.first_password()}",
                      stdin="\ufeff" + PASSPHRASE.replace("\n", "\r\n"))
            expect("the definitions", definitions(c), before)
            c.token("admin", first_password)
            wait_for("the service to have its secret",
                     lambda: f"has {SECRET}" in c.run("app", "logs", "/shop/web",
                                                      "--login=alice:password of alice").stdout, seconds=120, step=0.5)

            refused(c, 1, "--replace", "restore", str(file))
            tasks = c.running_tasks("/shop/web")
            c.paddock("restore", str(file), "--password-file=-", "--replace", stdin=PASSPHRASE)
            expect("the definitions after a second restore", definitions(c), before)
            expect("the tasks after it", [t["id"] for t in c.running_tasks("/shop/web")], [t["id"] for t in tasks])


sys.exit(run("backup"))
