"""An operator's workstation beside test machines, with contexts and zk-migrate but no key of any cluster."""
import json
import os
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Callable

from lab.basics import BUILD, ROOT, die_with_parent, wait_for
from lab.machines import INIT_CLUSTER, PATIENCE_SECONDS, Machine, printed
from lab.web import Json

ADMIN_DIRECTORY = "/var/lib/paddock/security/admin"


def manual(section: str) -> list[str]:
    """Returns the commands of a section of the manual's page."""
    text = Path(ROOT, "docs/moving/secure-cluster.md").read_text().split(f"\n## {section}\n")[1].split("\n## ")[0]
    return "".join(re.findall(r"```sh\n(.*?)```", text, re.S)).splitlines()


def found_cluster(machines: list[Machine], settings: str = "", workers: int = 0) -> str:
    """Makes a new cluster of bare machines, of which the last ones are workers. Returns the first password."""
    for machine in machines:
        machine.install()
    password = printed(machines[0].run(f"{INIT_CLUSTER} {settings}"), r"password +(\S+)")
    for index, machine in enumerate(machines[1:], 1):
        machine.join(machines[0], "both" if index < len(machines) - workers else "worker")
    return password


class Workstation:
    def __init__(self, parent: Path, command_seconds: int = 2 * PATIENCE_SECONDS) -> None:
        self.command_seconds = command_seconds
        self.home = parent / "workstation"
        self.home.mkdir()
        self.env = {"HOME": str(self.home), "PATH": f"{BUILD}:{os.environ['PATH']}"}

    def begin(self, line: str) -> "subprocess.Popen[str]":
        return subprocess.Popen(["bash", "-c", f"exec {line}"], cwd=self.home, env=self.env, text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                preexec_fn=die_with_parent)

    def run(self, line: str, status: int = 0, says: str = "") -> str:
        process = self.begin(line)
        try:
            output = process.communicate(timeout=self.command_seconds)[0]
        except subprocess.TimeoutExpired:
            process.kill()
            output = process.communicate()[0]
        if os.environ.get("VERBOSE"):
            print(f"$ {line}\n{output}", flush=True)
        if process.returncode != status or not re.search(says, output):
            raise AssertionError(f"{line}: status {process.returncode}, want {status} and {says!r}:\n{output}")
        return output

    def run_and_mend(self, line: str, cures: dict[str, Callable[[], object]]) -> None:
        """Waits in turn until the command prints each pattern, and calls its cure. The command must then succeed."""
        with tempfile.NamedTemporaryFile("r", dir=self.home) as log:
            output = Path(log.name).read_text
            process = self.begin(f"{line} &> {log.name}")
            try:
                for pattern, cure in cures.items():
                    wait_for(f"{line} to print {pattern!r}",
                             lambda: process.poll() is not None or re.search(pattern, output()), PATIENCE_SECONDS)
                    if not re.search(pattern, output()):
                        raise AssertionError(f"{line}: status {process.returncode}, want {pattern!r}:\n{output()}")
                    cure()
                if process.wait(self.command_seconds) != 0:
                    raise AssertionError(f"{line}: status {process.returncode}:\n{output()}")
            finally:
                process.kill()
                process.communicate()

    def log_in(self, name: str, machine: Machine, password: str, user: str = "admin") -> None:
        (self.home / f"{name}.pem").write_text(machine.read(f"{ADMIN_DIRECTORY}/ca.pem"))
        self.run(f"paddock login https://{machine.ip}:9443 --timeout 60s --name {name} --ca {name}.pem --user {user} "
                 f"--password-file - <<< {password}")

    def record(self) -> Json:
        """Returns the stored state of the only migration."""
        files = list(self.home.glob(".local/state/paddock/migrate/*/state.json"))
        return dict(json.loads(files[0].read_text())) if files else {}

    def kill_when(self, line: str, condition: Callable[[], object]) -> bool:
        """Kills the command when the condition holds. Returns False if it has succeeded before that."""
        process = self.begin(line)
        try:
            wait_for(f"the moment to kill {line}", lambda: process.poll() is not None or condition(), PATIENCE_SECONDS,
                     0.01)
        finally:
            process.kill()
            output = process.communicate()[0]
            print(f"$ {line}\n{output}", flush=True)
        if process.returncode > 0:
            raise AssertionError(f"{line}: status {process.returncode}:\n{output}")
        return process.returncode != 0

    def run_with_kills(self, line: str) -> None:
        """Kills the command each time that it has stored a new step, and starts it again."""
        def step() -> list[object]:
            record = self.record()
            return [record.get(key) for key in ("phase", "rolling_back", "stage", "adopts", "daemons_ordered",
                                                "sync_stopped")] + [bool(record.get("handed_over_ms"))]

        before = step()
        while self.kill_when(line, lambda: step() != before):
            before = step()
