"""The last release, built once from the repository's history. Tests run no earlier one."""
import fcntl
import os
import subprocess
import sys
from pathlib import Path

from lab.basics import ROOT

# A release adds its row, and removes none, because the samples of its data are named after its commit.
COMMITS = {"0.1.0": "92f947f8", "0.2.0": "4255f3c5", "0.3.0": "9b3423a5"}
*_, LAST = COMMITS


def optimised(program: str) -> Path:
    """Returns a program of the last release, compiled as it was released, for a benchmark."""
    return build(f"build/{program}", level="-O2", first=f"build/{program}") / program


def build(*targets: str, level: str = "-O0", first: str = "all") -> Path:
    """Returns the release's build directory, after making the targets there. A new directory gets `first` made."""
    inherited = ("MAKEFLAGS", "MFLAGS", "MAKELEVEL", "O", "SAN")
    environment = {name: value for name, value in os.environ.items() if name not in inherited}
    done = subprocess.run([f"{ROOT}/tests/store/upgrade/old", level], stdout=subprocess.PIPE, text=True,
                          env={**environment, "RELEASED": COMMITS[LAST], "TARGETS": first})
    if done.returncode != 0:
        sys.exit(done.returncode)
    directory = Path(done.stdout.strip())
    if targets:
        subprocess.run(["flock", directory, "make", "-s", "-C", directory.parent, *targets], check=True,
                       env={**environment, "CFLAGS_OPT": level, "WERROR": "", "DEB_BUILD_DIR": "build"})
    return directory


def package() -> Path:
    """Returns the release's Debian package. $RELEASED_PACKAGE can name one. Call this function before
    new_site(), because building needs a network."""
    if given := os.environ.get("RELEASED_PACKAGE"):
        return Path(given)
    source = build().parent
    with open(source / "package.lock", "wb") as lock:  # A second build would delete the file that a test is using.
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not any(source.glob("paddock_*.deb")):
            build("deb")
        return next(source.glob("paddock_*.deb"))


if __name__ == "__main__":
    print(build() if sys.argv[1:] == ["build"] else package())
