"""Compose projects on a secure local cluster that has an overlay network, a balancer and a registry."""
import contextlib
import http.client
import json
import os
import subprocess
from pathlib import Path
from typing import Any, Iterator

from lab.basics import wait_for
from lab.containers import Host, container_host
from lab.namespaces import own_folder, own_network
from lab.secure import SecureCluster

IDLE = "trap exit TERM; sleep 3000 & wait"
SERVE = "httpd -h /www; " + IDLE
CLUSTER_OPTIONS = ["--no-map", "--network"]
PASSPHRASE = "a long enough passphrase"
Done = subprocess.CompletedProcess[str]


@contextlib.contextmanager
def private_host() -> Iterator[Host]:
    """The folder has the lock that allows one paddock-net on a machine."""
    with own_network() as is_private, own_folder("/run/paddock-net"):
        assert is_private
        with container_host() as host:
            yield host


def shell(script: str) -> list[str]:
    return ["sh", "-c", script.replace("$", "$$")]


class Site:
    def __init__(self, host: Host, cluster: SecureCluster) -> None:
        self.host, self.cluster, self.paddock = host, cluster, cluster.paddock
        self.image = host.registry.push("plain", Env=["PATH=/bin"], Cmd=["sh", "-c", SERVE])
        self.repository = host.folder / "backups"
        self.repository.mkdir()

    def service(self, script: str = SERVE, **keys: Any) -> dict[str, Any]:
        """The keyword x stands for x-paddock."""
        if "x" in keys:
            keys["x-paddock"] = keys.pop("x")
        return {"image": self.image, "mem_limit": "32m", "command": shell(script), **keys}

    def folder(self, project: str = "shop") -> Path:
        (self.host.folder / project).mkdir(parents=True, exist_ok=True)
        return self.host.folder / project

    def write(self, project: str = "shop", secret: str = "first word", **services: Any) -> None:
        (self.folder(project) / "word").write_text(secret)
        (self.folder(project) / "compose.yaml").write_text(json.dumps({
            "services": services, "secrets": {"word": {"file": "./word"}},
            "volumes": {name: {"x-paddock": {"size": "16m"}} for name in ("rows", "media")}}))

    def arguments(self, project: str = "shop") -> list[str]:
        return ["apply", str(self.folder(project)), f"--project={project}", "--min-uptime=1s", "--crash-timeout=3s"]

    def attempt(self, *options: str, project: str = "shop") -> Done:
        return self.cluster.run(*self.arguments(project), *options)

    def apply(self, project: str = "shop", secret: str = "first word", **services: Any) -> str:
        """Returns both outputs of a release that must succeed. Without services, the files stay."""
        if services:
            self.write(project, secret, **services)
        done = self.attempt(project=project)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    def start(self, *arguments: str) -> "subprocess.Popen[str]":
        return subprocess.Popen([os.path.join(self.cluster.programs, "paddock"), *arguments], env=self.cluster.env,
                                text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def inside(self, app: str, script: str) -> str:
        wait_for(f"{app} to run", lambda: self.cluster.running_tasks(app), seconds=90, step=0.2)
        return self.paddock("exec", app, "--", "sh", "-c", script).strip()

    def scheduler(self, path: str) -> Any:
        return self.cluster.get(self.cluster.url("marathon.1") + path)

    def jobs(self, path: str = "") -> Any:
        return self.cluster.get(f"{self.cluster.url('marathon.1', 'jobs_port')}/v1/jobs{path}")

    def visit(self, name: str) -> int:
        connection = http.client.HTTPConnection("127.0.0.1", self.cluster.port("lb.1", "http_port"), timeout=20)
        with contextlib.closing(connection):
            connection.request("GET", "/", headers={"Host": name})
            return connection.getresponse().status

    def backups(self, verb: str, *options: str) -> list[str]:
        """Returns the arguments of a command on the repository."""
        (self.host.folder / "passphrase").write_text(PASSPHRASE)
        return ["backups", verb, str(self.repository), f"--password-file={self.host.folder}/passphrase", *options]

    def back_up(self) -> None:
        self.paddock(*self.backups("schedule", "--volumes=/"))
        self.paddock("backups", "run")
