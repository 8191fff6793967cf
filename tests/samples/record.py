"""make samples RELEASE=COMMIT: the programs of that release write the samples that it lacks. It needs root.

Each recording gets namespaces of its own, so that no name, address, path or process of this machine enters a sample.
"""
import os
import shutil
import socket
import subprocess
import sys
import uuid
from pathlib import Path

from lab.basics import BUILD, ROOT
from samples import archive
from samples.host import RELEASES, Host
from samples.kinds import Kind, kinds_of

SOURCES = Path("/run/release")
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"


def build_of(release: str) -> str:
    if release == "unreleased":
        return BUILD
    return os.environ.get("RELEASE_BUILD") or subprocess.check_output(
        [f"{ROOT}/tests/store/upgrade/old", "-O0"], text=True,
        env={**os.environ, "RELEASED": release, "TARGETS": "all"}).strip()


def isolate(build: Path) -> None:
    socket.sethostname("localhost")
    os.environ["PATH"] = SYSTEM_PATH
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "run", "/run"], check=True)
    SOURCES.mkdir()
    Path("/run/boot_id").write_text(f"{uuid.uuid4()}\n")
    shutil.copy(f"{BUILD}/tests/samples/zero_keys.so", "/run")
    for command in (f"mount --bind {build.parent} {SOURCES}",
                    "mount --bind /run/boot_id /proc/sys/kernel/random/boot_id",
                    f"mount -t tmpfs -o size=1g,mode=755 sample {archive.RECORDED_IN}", "ip link set lo up",
                    "ip link add eth0 type veth peer name eth1", "ip address add 192.0.2.1/24 dev eth0",
                    "ip link set eth0 up", "ip link set eth1 up"):
        subprocess.run(command.split(), check=True)


def record(release: str, kind: Kind, build: Path) -> None:
    isolate(build)
    with Host(Path(archive.RECORDED_IN), SOURCES / build.name, release, {}) as host:
        text = archive.pack(host, kind.record(host))
    path = archive.path_of(release, kind.name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    print(f"{path.relative_to(ROOT)}: {len(text)} bytes")


def main(release: str = "", name: str = "", build: str = "") -> int:
    if release not in RELEASES:
        sys.exit(f"Give RELEASE one of {', '.join(RELEASES)}. A new release needs its row in tests/lab/released.py.")
    kinds = {kind.name: kind for kind in kinds_of(release)}
    if name:
        record(release, kinds[name], Path(build).resolve())
        return 0
    build, failures = build_of(release), 0
    os.makedirs(archive.RECORDED_IN, exist_ok=True)
    for name in os.environ["ONLY"].split(",") if os.environ.get("ONLY") else kinds:
        if release == "unreleased" or not archive.path_of(release, name).exists():
            failures += subprocess.call(["unshare", "--net", "--uts", "--pid", "--kill-child", "--mount-proc",
                                         sys.executable, "-m", "samples.record", release, name, build]) != 0
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
