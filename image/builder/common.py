"""What all steps of the build share: contents.ini, other programs, digests."""
import configparser
import hashlib
import os
import platform
import re
import subprocess
from pathlib import Path
from typing import Optional

SOURCE = Path(__file__).resolve().parent.parent
VERSION = (SOURCE.parent / "VERSION").read_text().strip()
ARCHITECTURE = os.environ.get("ARCHITECTURE", "arm64" if platform.machine() == "aarch64" else "amd64")
# An update must have its node's variant, so the name has the architecture too.
VARIANTS = ("vm", "metal") if ARCHITECTURE == "amd64" else (f"vm-{ARCHITECTURE}",)
MIB = 1 << 20

CONTENTS = configparser.ConfigParser(interpolation=configparser.ExtendedInterpolation())
CONTENTS.read(SOURCE / "contents.ini", encoding="utf-8-sig")
CONTENTS["machine"] = MACHINE = dict(CONTENTS[ARCHITECTURE])
EXTENSIONS = MACHINE["extensions"].split()


class Failure(Exception):
    """Ends the build with a sentence for the user."""


def words(section: str, key: str) -> list[str]:
    """A value of contents.ini, with a{b,c} written out as ab and ac."""
    result = []
    for word in CONTENTS[section][key].split():
        match = re.fullmatch(r"(.*)\{(.*)\}(.*)", word)
        result += [match[1] + choice + match[3] for choice in match[2].split(",")] if match else [word]
    return result


def run(*command: object, stdin: str = "", cwd: Optional[Path] = None) -> str:
    """The output of a program that must succeed."""
    try:
        done = subprocess.run([str(word) for word in command], input=stdin, cwd=cwd, capture_output=True, text=True)
    except FileNotFoundError:
        raise Failure(f"{command[0]} is missing: `tests/lib/deps image` installs it") from None
    if done.returncode != 0:
        raise Failure(f"{command[0]} failed: {(done.stderr or done.stdout).strip()}")
    return done.stdout


def sha256(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def write(path: Path, content: str | bytes) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def files_below(folder: Path) -> list[Path]:
    """Files and links, sorted."""
    return sorted(path for path in folder.rglob("*") if path.is_symlink() or path.is_file())


def say(text: str) -> None:
    print(f"image: {text}", flush=True)
