"""`paddock up` with three masters and three schedulers, and with the failover settings of `paddock cluster init`."""
import json
import os
import re
import ssl
import subprocess
from pathlib import Path
from typing import Any

from lab.basics import BUILD, wait_for
from lab.ensemble import four_letters, mode_of
from side import Leader, Side

SCHEDULER_PORTS = (8080, 8081, 8082)
LOGIN_URL = "https://127.0.0.1:9443/acs/api/v1/auth/login"
MASTER_FLAGS = "--zk_session_timeout=6secs"


class Paddock(Side):
    title = "Paddock"

    def __init__(self, folder: Path, secure: bool) -> None:
        super().__init__(folder, secure)
        self.dir = folder / "cluster"
        self.standbys: dict[int, "subprocess.Popen[bytes]"] = {}    # by port
        self.url = f"{self.scheme}://127.0.0.1:{SCHEDULER_PORTS[0]}"

    def paddock(self, *words: str) -> str:
        return subprocess.run([f"{BUILD}/paddock", *words, "--dir", self.dir], check=True, text=True,
                              stdout=subprocess.PIPE, env={**os.environ, "HOME": str(self.folder)}).stdout

    def daemons(self, kind: str) -> list[Any]:
        state = json.loads((self.dir / "cluster.json").read_text())
        return [d for d in state["servers"] + state["daemons"] if d.get("kind", "server") == kind]

    def start(self) -> None:
        for name, flags in ((f"master.{n}", MASTER_FLAGS) for n in (1, 2, 3)):
            (self.dir / name).mkdir(parents=True)
            (self.dir / name / "flags").write_text(flags)
        said = self.paddock("up", "--masters=3", "--no-map", *["--secure"] * self.secure)
        if self.secure:
            self.tls = ssl.create_default_context(cafile=self.dir / "security/admin/ca.pem")
            user = {"uid": "admin", "password": re.findall(r"password (\S+)", said)[0]}
            answer = wait_for("a login", lambda: self.call("POST", LOGIN_URL, user))
            self.login = {"Authorization": f"token={answer.json()['token']}"}
        self.start_standbys()

    def start_standbys(self) -> None:
        command = Path(f"/proc/{self.daemons('marathon')[0]['pid']}/cmdline").read_text().rstrip("\0").split("\0")
        command = [word for word in command if not word.startswith(("--http_port", "--jobs_port"))]
        for port in SCHEDULER_PORTS[1:]:
            if port not in self.standbys or self.standbys[port].poll() is not None:
                with open(self.folder / f"scheduler-{port}.log", "ab") as log:
                    self.standbys[port] = subprocess.Popen(
                        [*command, f"--http_port={port}", f"--jobs_port={port + 100}"], stdout=log, stderr=log)

    def restore(self) -> None:
        self.paddock("up", "--no-map")
        self.start_standbys()
        urls = [f"{self.scheme}://127.0.0.1:{port}/v2/leader" for port in SCHEDULER_PORTS]
        wait_for("all schedulers to name one leader", lambda: all(answers := [self.call("GET", url) for url in urls])
                 and len({answer.text for answer in answers if answer is not None}) == 1)
        self.url = f"{self.scheme}://{self.info()['leader']}"

    def info(self) -> Any:
        def subscribed() -> Any:
            answer = self.call("GET", f"{self.url}/v2/info")
            return answer.json() if answer and answer.json()["marathon_config"]["mesos_leader_ui_url"] else None

        return wait_for("the scheduler to know its master", subscribed)

    def submit(self, name: str, command: str, count: int, url: str = "", seconds: float = 10) -> bool:
        app = {"cmd": command, "instances": count, "cpus": 0.01, "mem": 32, "portDefinitions": [], "user": "root"}
        return self.call("PUT", f"{url or self.url}/v2/apps/{name}?force=true", app, seconds) is not None

    def remove(self, name: str) -> None:
        wait_for("the removal", lambda: self.call("DELETE", f"{self.url}/v2/apps/{name}?force=true"))

    def leader(self) -> Leader:
        info = self.info()
        port = int(info["leader"].rpartition(":")[2])
        master_port = int(re.findall(r":(\d+)", info["marathon_config"]["mesos_leader_ui_url"])[-1])
        master = next(d for d in self.daemons("master") if d["port"] == master_port)
        store = next(d for d in self.daemons("server")
                     if mode_of(four_letters("127.0.0.1", d["client_port"], "srvr", 5)) == "leader")
        scheduler_pid = self.standbys[port].pid if port in self.standbys else self.daemons("marathon")[0]["pid"]
        return Leader([store["pid"], master["pid"], scheduler_pid],
                      [store["client_port"], store["peer_port"], store["election_port"], master_port, port],
                      [f"{self.scheme}://127.0.0.1:{other}" for other in SCHEDULER_PORTS if other != port])

    def stop(self) -> None:
        for standby in self.standbys.values():
            standby.kill()
            standby.wait()
        self.paddock("down", "--wipe")
