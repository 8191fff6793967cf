"""Debian's packages that must not be installed on this machine: firewalls, resolvers and a second syslog daemon.

They are downloaded once, with the dependencies that this machine lacks, to where lab.conda keeps its programs.
Call these functions before entering a private network.
"""
import fcntl
import os
import subprocess
from pathlib import Path

from lab.basics import BUILD
from lab.conda import not_run


def archives(*names: str) -> list[Path]:
    """Returns the files from which a test machine installs the packages."""
    folder = Path(os.environ.get("PADDOCK_TEST_TOOLS") or Path(BUILD, "tools"), "debian-" + "+".join(names)).absolute()
    (folder / "partial").mkdir(parents=True, exist_ok=True)
    with open(f"{folder}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / ".complete").exists():
            done = subprocess.run(["apt-get", "install", "--download-only", "--reinstall", "--no-install-recommends",
                                   "-qy", "-o", f"Dir::Cache::Archives={folder}", *names],
                                  capture_output=True, text=True, check=False)
            if done.returncode != 0:
                not_run(f"apt cannot download {' '.join(names)}:\n{done.stderr.strip()}")
            (folder / ".complete").touch()
    return sorted(folder.glob("*.deb"))


def unpack(root: str, *names: str) -> dict[str, str]:
    """Unpacks the packages below `root`, and returns the environment in which their programs find their libraries."""
    for archive in archives(*names):
        subprocess.run(["dpkg-deb", "-x", archive, root], check=True)
    return {"LD_LIBRARY_PATH": ":".join(sorted({str(library.parent) for library in Path(root).rglob("lib*.so*")}))}
