"""Version 0.1.0 as it was released at 92f947f8, built once from the repository's history."""
import os
import subprocess
import sys
from pathlib import Path

from lab.basics import ROOT

COMMIT = "92f947f8"


def build(*targets: str) -> Path:
    """Returns its build directory, after making the targets there."""
    inherited = ("MAKEFLAGS", "MFLAGS", "MAKELEVEL", "O", "SAN")
    environment = {name: value for name, value in os.environ.items() if name not in inherited}
    done = subprocess.run([f"{ROOT}/tests/store/upgrade/old", "-O0"], stdout=subprocess.PIPE, text=True,
                          env={**environment, "RELEASED": COMMIT, "TARGETS": "all"})
    if done.returncode != 0:
        sys.exit(done.returncode)
    directory = Path(done.stdout.strip())
    if targets:
        subprocess.run(["flock", directory, "make", "-s", "-C", directory.parent, *targets], check=True,
                       env={**environment, "CFLAGS_OPT": "-O0", "WERROR": "", "DEB_BUILD_DIR": "build"})
    return directory


def package() -> Path:
    """Returns its Debian package, or $RELEASED_PACKAGE. Call it before new_site(), because building needs a network."""
    if given := os.environ.get("RELEASED_PACKAGE"):
        return Path(given)
    built = next(build().parent.glob("paddock_*.deb"), None)
    return built or next(build("deb").parent.glob("paddock_*.deb"))
