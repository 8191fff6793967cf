"""A stopped Apache Mesos agent, played: its checkpoints, its runtime folder, and the processes that it left."""
import contextlib
import getpass
import os
import struct
import subprocess
import sys
import uuid
from pathlib import Path
from typing import Any, Iterator, Optional

from agent.agent_node import CAPABILITIES, SAMPLE_EXECUTOR, Node
from lab.basics import BUILD, ROOT, free_port, wait_for
from lab.cluster import Cluster
from lab.daemon import Daemon
from lab.framework import Framework
from services.marathon.legacy.old_state import message

Fields = dict[int, Any]
AGENT_ID = "0a1b2c3d-0000-4000-8000-000000000001-S7"
RUNNING, FINISHED = 1, 2
DEFAULT_EXECUTOR = 1
COMMAND_EXECUTOR = [sys.executable, os.path.join(os.path.dirname(os.path.abspath(__file__)), "command_executor.py")]
HTTP_EXECUTOR = [sys.executable, SAMPLE_EXECUTOR]
# Like Mesos's first process in a container, it passes SIGTERM on and writes down its child's status.
FIRST_PROCESS = """ "$@" & trap 'kill $!' TERM; : > "$0"
                   until wait $!; s=$?; ! kill -0 $! 2> /dev/null; do :; done
                   echo $((s > 128 ? s - 128 : s * 256)) > "$0" """


def records(*messages: Fields) -> bytes:
    return b"".join(struct.pack("<I", len(one)) + one for one in map(message, messages))


def write(path: Path, content: bytes | str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)


def scalar(name: str, value: float, more: Optional[Fields] = None) -> Fields:
    return {1: name, 2: 0, 3: {1: float(value)}, 6: "*", **(more or {})}


def reserved(name: str, value: float, more: Optional[Fields] = None) -> Fields:
    """Return a dynamic reservation for the role db, in the older form that Mesos stores."""
    return scalar(name, value, {6: "db", 8: {}, **(more or {})})


def volume(name: str, source: Optional[Fields] = None, size: float = 100) -> Fields:
    return reserved("disk", size, {7: {1: {1: name}, 2: {1: "data", 3: 1}, 3: source}})


def files_of(folder: Path) -> dict[Path, object]:
    """Return the content and time of everything below the folder, to show that nothing has changed."""
    return {path: (path.lstat().st_mtime_ns, path.read_bytes() if path.is_file() else None)
            for path in folder.rglob("*")}


def runs(pid: int) -> bool:
    return os.path.exists(f"/proc/{pid}/cwd")


class Run:
    """One run of an executor. It has no process until `start` is called."""

    def __init__(self, mesos: "Mesos", name: str, info: Optional[Fields] = None, command: bool = False) -> None:
        self.mesos, self.name, self.id = mesos, name, str(uuid.uuid4())
        path = f"slaves/{AGENT_ID}/frameworks/{mesos.framework.id}/executors/{name}/runs/{self.id}"
        self.meta, self.sandbox = mesos.meta / path, mesos.work_dir / path
        self.runtime = mesos.runtime_dir / "containers" / self.id
        self.pid = self.task_pid = 0
        for folder in (self.meta, self.sandbox):
            folder.mkdir(parents=True)
            (folder.parent / "latest").symlink_to(folder)
        write(self.meta.parents[1] / "executor.info", records({
            1: {1: name}, 8: {1: mesos.framework.id}, 7: {3: "executor"}, 5: self._resources(), **(info or {})}))
        write(self.meta.parents[1] / "executor_generated_for_command_task", str(int(command)))

    @staticmethod
    def _resources() -> list[Fields]:
        return [scalar(name, value, {11: {1: "lab"}}) for name, value in (("cpus", 0.1), ("mem", 32))]

    def add_task(self, name: str, *states: int, acknowledged: Optional[int] = None,
                 more: Optional[Fields] = None) -> list[bytes]:
        """Record a task with an update for each state, and return their uuids. By default all are acknowledged."""
        framework, uuids = {1: self.mesos.framework.id}, [uuid.uuid4().bytes for _ in states]
        log: list[Fields] = [{1: 0, 2: {1: framework, 4: {1: {1: name}, 2: state, 9: 2}, 5: 1e9, 6: one}}
                             for state, one in zip(states, uuids)]
        write(self.meta / "tasks" / name / "task.info", records({
            1: name, 2: {1: name}, 3: framework, 5: {1: AGENT_ID}, 6: 6, 7: self._resources(), **(more or {})}))
        write(self.meta / "tasks" / name / "task.updates",
              records(*log, *({1: 1, 3: one} for one in uuids[:acknowledged])))
        return uuids

    def start(self, argv: list[str], **env: str) -> "Run":
        self.pid = self.mesos.spawn(self.sandbox, self.runtime, argv, {
            "MESOS_FRAMEWORK_ID": self.mesos.framework.id, "MESOS_EXECUTOR_ID": self.name, "TASK": self.name,
            "MESOS_SLAVE_ID": AGENT_ID, "MESOS_AGENT_ENDPOINT": f"127.0.0.1:{self.mesos.agent.port}", **env})
        write(self.meta / "pids/forked.pid", str(self.pid))
        if argv == COMMAND_EXECUTOR:
            port, self.task_pid = map(int, wait_for("the executor", lambda: self.output().partition("\n")[1] and
                                                    self.output()).split()[:2])
            write(self.meta / "pids/libprocess.pid", f"executor@127.0.0.1:{port}")
        else:
            write(self.meta / "http.marker", "")
        return self

    def nest(self, name: str, shell: str) -> int:
        """Start a nested container, and return the pid of its first process."""
        return self.mesos.spawn(self.sandbox / "containers" / name, self.runtime / "containers" / name,
                                ["sh", "-c", shell], {})

    def output(self) -> str:
        return (self.sandbox / "stdout").read_text()


class Mesos:
    """The agent node2 with 4 cpus. `agent` is ours on the same folders, and has not been started."""

    def __init__(self, cluster: Cluster, framework: Framework) -> None:
        self.cluster, self.framework = cluster, framework
        self.work_dir, self.runtime_dir = Path(cluster.folder, "agent1"), Path(cluster.folder, "runtime")
        self.meta, self.children = self.work_dir / "meta", list[subprocess.Popen[bytes]]()
        self.own = self.meta / "slaves" / AGENT_ID
        port = free_port()
        self.agent = Daemon("agent1", cluster.folder, [
            "paddock-agent", f"--master={cluster.zk}", f"--work_dir={self.work_dir}", f"--port={port}",
            f"--runtime_dir={self.runtime_dir}", "--ip=127.0.0.1", "--hostname=node2",
            "--resources=cpus:4;mem:4096;disk:4096;ports:[31000-31100]", "--registration_backoff_factor=10ms",
            "--executor_reregistration_timeout=120secs"], port)
        Path(self.agent.log_path).touch()
        cluster.daemons.append(self.agent)
        cluster.agents.append(self.agent)
        self.node = Node(cluster, framework)
        self.describe()
        (self.meta / "slaves/latest").symlink_to(self.own)
        write(self.own / "frameworks" / framework.id / "framework.info", records({
            1: getpass.getuser(), 2: "lab", 3: {1: framework.id}, 5: True, 12: "lab", 10: [{1: 6}, {1: 5}]}))
        self.note_start()

    def describe(self, *more: Fields) -> None:
        ports = {1: "ports", 2: 1, 4: {1: {1: 31000, 2: 31100}}, 6: "*"}
        write(self.own / "slave.info", records({
            1: "node2", 8: self.agent.port, 6: {1: AGENT_ID}, 7: True,
            3: [scalar("cpus", 4), scalar("mem", 4096), scalar("disk", 4096), ports, *more]}))

    def note_start(self, boot_id: str = "") -> None:
        """Write boot_id, as Mesos does at each start."""
        path = self.meta / "boot_id"
        before = path.stat().st_mtime if path.exists() else 1e9
        write(path, boot_id or Path("/proc/sys/kernel/random/boot_id").read_text().strip())
        os.utime(path, (before + 1, before + 1))

    def spawn(self, sandbox: Path, runtime: Path, argv: list[str], env: dict[str, str]) -> int:
        sandbox.mkdir(parents=True, exist_ok=True)
        write(runtime / "config", records({3: str(sandbox)}))
        with open(sandbox / "stdout", "wb") as output:
            child = subprocess.Popen(["sh", "-c", FIRST_PROCESS, str(runtime / "status"), *argv], cwd=sandbox,
                                     stdout=output, stderr=subprocess.DEVNULL, start_new_session=True,
                                     env={"PATH": os.environ["PATH"], "PYTHONPATH": f"{ROOT}/tests",
                                          "PYTHONDONTWRITEBYTECODE": "1", "MESOS_SANDBOX": str(sandbox), **env})
        self.children.append(child)
        wait_for("the first process", (runtime / "status").exists)
        write(runtime / "pid", str(child.pid))
        return child.pid

    def command_task(self, name: str, *states: int, acknowledged: Optional[int] = None) -> Run:
        run = Run(self, name, command=True)
        run.add_task(name, *(states or [RUNNING]), acknowledged=acknowledged)
        return run.start(COMMAND_EXECUTOR)

    def set_flag(self, name: str, value: object) -> None:
        self.agent.command = [one for one in self.agent.command if not one.startswith(f"--{name}=")]
        self.agent.command.append(f"--{name}={value}")

    def try_agent(self, *flags: str) -> subprocess.CompletedProcess[str]:
        """Run our agent with further flags, where it is expected to exit by itself."""
        return subprocess.run([f"{BUILD}/paddock-agent", *self.agent.command[1:], *flags], capture_output=True,
                              text=True, timeout=300)

    def check(self) -> subprocess.CompletedProcess[str]:
        return self.try_agent("--paddock.checkWorkDir")

    def entry(self) -> dict[str, Any]:
        """Return what the master says about the agent."""
        return wait_for("the master to list the agent",
                        lambda: next((dict(one) for one in self.cluster.get("/slaves")["slaves"]), None))

    def tasks(self) -> dict[str, str]:
        return {task["id"]: task["state"] for framework in self.cluster.get("/state")["frameworks"]
                for task in framework["tasks"]}


@contextlib.contextmanager
def stopped_mesos() -> Iterator[Mesos]:
    with Cluster(agents=0, master_flags={"allocation_interval": "50ms"}) as cluster:
        with Framework(cluster, capabilities=CAPABILITIES) as framework:
            mesos = Mesos(cluster, framework)
            try:
                yield mesos
            finally:
                for child in mesos.children:
                    child.kill()
                    child.wait()
