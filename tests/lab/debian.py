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

KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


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


def from_debian_13(name: str) -> Path:
    """Returns the folder into which Debian 13's package is unpacked, without its dependencies."""
    folder = Path(os.environ.get("PADDOCK_TEST_TOOLS") or Path(BUILD, "tools"), f"debian-13-{name}").absolute()
    if (folder / ".complete").exists():
        return folder / "root"
    (folder / "lists/partial").mkdir(parents=True, exist_ok=True)
    (folder / "sources.list").write_text(f"deb [signed-by={KEYRING}] {mirror()} trixie main\n")
    apt = ["apt-get", "-qy", "-o", f"Dir::Etc::SourceList={folder}/sources.list", "-o", "Dir::Etc::SourceParts=none",
           "-o", f"Dir::State::Lists={folder}/lists", "-o", f"Dir::Cache={folder}",
           "-o", "Dir::State::Status=/dev/null"]
    for words in (["update"], ["download", name]):
        done = subprocess.run([*apt, *words], cwd=folder, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            not_run(f"apt cannot download {name} of Debian 13:\n{done.stderr.strip()}")
    subprocess.run(["dpkg-deb", "-x", *folder.glob("*.deb"), folder / "root"], check=True)
    (folder / ".complete").touch()
    return folder / "root"


def mirror() -> str:
    """Returns the address from which this machine gets Debian's main archive."""
    return subprocess.run(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian", "Component: main"],
                          capture_output=True, text=True, check=True).stdout.split()[0]
