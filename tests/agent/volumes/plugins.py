"""Volume plugins for tests: rclone's real one, and one that a test can make hang or fail."""
import contextlib
import http.server
import json
import os
import socketserver
import subprocess
import threading
from pathlib import Path
from typing import Any, Optional

from lab.basics import BUILD, need, wait_for
from lab.daemon import Daemon
from lab.web import Json

WAIT_SECONDS = 120


def volume(name: str, driver: str, path: str = "data", shared: bool = False, size: Optional[int] = None,
           **options: str) -> Json:
    """Return an element of an app's container.volumes."""
    return {"containerPath": path, "mode": "RW",
            "external": {"name": name, "shared": shared, "size": size,
                         "options": {f"dvdi/{key}": value for key, value in {"driver": driver, **options}.items()}}}


def app(app_id: str, command: str, *volumes: Json, **container: Any) -> Json:
    return {"id": app_id, "cmd": command, "cpus": 0.1, "mem": 64, "backoffSeconds": 1, "backoffFactor": 1,
            "container": {"type": "MESOS", "volumes": list(volumes), **container}}


def paddock(master: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    env = {key: value for key, value in os.environ.items() if not key.startswith(("PADDOCK_", "MESOS_"))}
    return subprocess.run([f"{BUILD}/paddock", *arguments, f"--master={master}", "--timeout=120000"], env=env,
                          capture_output=True, text=True, timeout=3 * WAIT_SECONDS, check=False)


class Rclone:
    """`rclone serve docker` for one host. Its socket is `sockets`/rclone.sock."""

    def __init__(self, folder: str, name: str, sockets: Optional[str] = None) -> None:
        home = Path(folder, name)
        self.sockets, self.base = sockets or f"{home}/plugins", f"{home}/mounts"
        os.makedirs(self.sockets, exist_ok=True)
        os.makedirs(self.base, mode=0o700)
        need("/usr/bin/fusermount3", "fuse3")
        self.daemon = Daemon(name, folder, [
            need("/usr/bin/rclone", "rclone"), "serve", "docker", f"--socket-addr={self.sockets}/rclone.sock",
            f"--base-dir={self.base}", f"--cache-dir={home}/cache", f"--config={home}/rclone.conf", "--no-spec",
            "--allow-other", "--umask=0", "--dir-cache-time=0s"], 0)

    def __enter__(self) -> "Rclone":
        self.daemon.start()
        wait_for("rclone's socket", lambda: os.path.exists(f"{self.sockets}/rclone.sock"), WAIT_SECONDS)
        return self

    def __exit__(self, *_: object) -> None:
        self.daemon.kill()
        for name in self.mounted():
            subprocess.run(["umount", "--lazy", f"{self.base}/{name}"], check=False)

    def mounted(self) -> list[str]:
        points = [line.split()[4] for line in Path("/proc/self/mountinfo").read_text().splitlines()]
        return [os.path.basename(point) for point in points if point.startswith(self.base + "/")]


class Folders(socketserver.ThreadingUnixStreamServer):
    """The plugin `folders`, whose volumes are folders. A call waits while its (method, volume) is in `held`, and
    gets the answer in `answers` if there is one."""
    daemon_threads = True

    def __init__(self, folder: str) -> None:
        self.sockets, self.base = f"{folder}/plugins", Path(folder, "folders")
        os.makedirs(self.sockets, exist_ok=True)
        self.base.mkdir(mode=0o700)
        self.calls: list[tuple[str, str]] = []
        self.held: dict[tuple[str, str], threading.Event] = {}
        self.answers: dict[tuple[str, str], tuple[int, str]] = {}
        super().__init__(f"{self.sockets}/folders.sock", _Call)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        for event in self.held.values():
            event.set()
        self.shutdown()
        self.server_close()

    def hold(self, method: str, name: str) -> threading.Event:
        """Return the event that lets the call go on."""
        return self.held.setdefault((method, name), threading.Event())

    def await_call(self, method: str, name: str) -> None:
        wait_for(f"the call {method} of {name}", lambda: (method, name) in self.calls, WAIT_SECONDS)

    def mounts_of(self, name: str) -> list[str]:
        return [method for method, of in self.calls if of == name and method in ("Mount", "Unmount")]

    def answer(self, method: str, name: str) -> tuple[int, str]:
        self.calls.append((method, name))
        if (method, name) in self.held:
            self.held[method, name].wait()
        if (method, name) in self.answers:
            return self.answers[method, name]
        path = self.base / name
        if method == "Activate":
            return 200, json.dumps({"Implements": ["VolumeDriver"]})
        if method == "List":
            return 200, json.dumps({"Volumes": [{"Name": one.name} for one in self.base.iterdir()]})
        if method == "Create":
            path.mkdir(exist_ok=True)
        if not path.exists():
            return 500, json.dumps({"Err": "no such volume"})
        if method == "Remove":
            for file in path.iterdir():
                file.unlink()
            path.rmdir()
        return 200, json.dumps({"Mountpoint": str(path), "Err": ""})


class _Call(http.server.BaseHTTPRequestHandler):
    server: Folders

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])) or "{}")
        status, text = self.server.answer(self.path.rpartition(".")[2], body.get("Name", ""))
        with contextlib.suppress(OSError):      # the agent may have given up
            self.send_response(status)
            self.end_headers()
            self.wfile.write(text.encode())

    def log_message(self, *arguments: Any) -> None:
        pass
