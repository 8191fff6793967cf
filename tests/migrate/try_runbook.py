"""The commands of docs/moving/live-migration.md as they stand there, each section on clusters of its own."""
import contextlib
import os
import re
import signal
import subprocess

from desk import COMMAND_SECONDS, Desk, wait_value
from lab.basics import BUILD, ROOT, free_port
from lab.scenarios import expect, scenario


def run_section(script: str) -> None:
    with Desk() as desk, open(f"{desk.folder}/output", "w+", encoding="utf-8") as output:
        old, new = desk.cluster(), desk.cluster()
        client = desk.client(old)
        client.create("/mesos/x", b"moved", makepath=True)
        client.stop()
        env = {**desk.env, "OLD": old.hosts(), "NEW": new.hosts(), "LISTEN": f"127.0.0.1:{free_port()}", "USER": "ann",
               "PATH": f"{BUILD}:{os.environ['PATH']}", "no_proxy": "*"}
        shell = subprocess.Popen(["sh", "-eux", "-c", script], cwd=desk.folder, env=env, stdout=output, stderr=output,
                                 start_new_session=True)
        try:
            shell.wait(COMMAND_SECONDS)
            output.seek(0)
            expect(output.read(), shell.returncode, 0)
            wait_value(desk.client(new), "/mesos/x", b"moved")
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)


@scenario
def runbook() -> None:
    scripts: list[str] = []
    for page in ("moving/live-migration.md", "reference/zk-migrate.md"):
        with open(f"{ROOT}/docs/{page}", encoding="utf-8") as f:
            scripts += ["".join(re.findall(r"```sh\n(.*?)```", section, re.S)) for section in f.read().split("\n## ")]
    expect("sections with commands", sum(map(bool, scripts)), 4)
    for script in filter(None, scripts):
        run_section(script)
