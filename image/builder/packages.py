"""The lock file, and the cache of unpacked packages. The mirror is whichever this machine's apt uses."""
import fcntl
import functools
import shutil
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import apt
import apt_pkg

from common import (ARCHITECTURE, CONTENTS, EXTENSIONS, MACHINE, SOURCE, VARIANTS, Failure, run, say, sha256, words,
                    write)

LOCK = SOURCE / MACHINE["lock"]
LLHTTP = "node-llhttp"
SOURCE_FORMAT = "${source:Package} ${source:Version}"
KERNELS = {CONTENTS[variant]["kernel"] for variant in VARIANTS}
EXTENDING = {package for name in EXTENSIONS for package in CONTENTS[f"extension {name}"]}
FIRMWARE = {package for variant in VARIANTS for package in words(variant, "firmware") + words(variant, "microcode")}


class Package(NamedTuple):
    name: str
    version: str
    sha256: str


def read_lock() -> tuple[int, dict[str, Package]]:
    """The time of all files, and the packages by their names in contents.ini."""
    rows = [line.split() for line in LOCK.read_text().splitlines() if line.strip() and not line.startswith("#")]
    return int(rows[0][1]), {row[0]: Package(*row[-3:]) for row in rows[1:]}


@functools.cache
def firmware_folder() -> tempfile.TemporaryDirectory[str]:
    """Fetches the list of non-free-firmware into a folder of its own, because few machines have that component on."""
    mirrors = "".join(run("apt-get", "indextargets", "--format", "deb $(REPO_URI) $(RELEASE) non-free-firmware",
                          "Identifier: Packages", "Origin: Debian", f"Codename: {suite}")
                      for suite in ("bookworm", "bookworm-security"))
    if not mirrors.strip():
        raise Failure("apt knows no mirror of Debian 12 to take firmware from: run `apt-get update`")
    folder = tempfile.TemporaryDirectory(prefix="paddock-firmware-")
    write(Path(folder.name, "sources.list"), "".join(sorted({f"{line}\n" for line in mirrors.splitlines()})))
    Path(folder.name, "lists/partial").mkdir(parents=True)
    run("apt-get", *apt_options(firmware_settings(folder.name)), "--error-on=any", "update")
    return folder


def firmware_settings(folder: str) -> dict[str, str]:
    return {"Dir::Etc::SourceList": f"{folder}/sources.list", "Dir::Etc::SourceParts": f"{folder}/none",
            "Dir::State::Lists": f"{folder}/lists", "Dir::Cache": folder}


def apt_settings(firmware: bool) -> dict[str, str]:
    return {"APT::Architecture": ARCHITECTURE, **(firmware_settings(firmware_folder().name) if firmware else {})}


def apt_options(settings: dict[str, str]) -> list[str]:
    if Path("/proc/self/setgroups").read_text().strip() == "deny":  # for-arm64's user namespace has no user _apt
        settings = {**settings, "APT::Sandbox::User": "root"}
    return [f"-o{name}={value}" for name, value in {"Acquire::Retries": "3", **settings}.items()]


@functools.cache
def index(firmware: bool) -> Any:
    settings = apt_settings(firmware)
    before = {name: apt_pkg.config.find(name) for name in settings}
    for name, value in settings.items():
        apt_pkg.config.set(name, value)
    del before["APT::Architecture"]
    apt_pkg.init_system()
    try:
        return apt.Cache()
    finally:
        for name, value in before.items():
            apt_pkg.config.set(name, value)


def candidate(name: str) -> Any:
    """The current version; for a kernel's meta package, that of the kernel it stands for."""
    offered = index(name in FIRMWARE)
    if name not in offered or not offered[name].candidate.downloadable:
        raise Failure(f"apt cannot download {name}: run `apt-get update`, on Debian 12 for {ARCHITECTURE}")
    version = offered[name].candidate
    return candidate(version.dependencies[0][0].name) if name in KERNELS else version


def current(name: str) -> Package:
    version = candidate(name)
    return Package(version.package.name, version.version, version.sha256)


def renew_lock() -> None:
    names = KERNELS | FIRMWARE | set(words("machine", "loaders"))
    pending = [*CONTENTS["root"], *EXTENDING, *words("packages", "libraries")]
    while pending:
        name = pending.pop()
        if name not in names:
            names.add(name)
            needed = (choices[0].name for choices in candidate(name).dependencies)
            pending += [other for other in needed if other.startswith("lib") and other in index(False)]
    lines = ["# Written by `make image-lock`: [meta package] package version sha256", f"time {int(time.time())}"]
    lines += [" ".join((name, *current(name)) if name in KERNELS else current(name)) for name in sorted(names)]
    LOCK.write_text("\n".join(lines) + "\n")
    say(f"{len(names)} packages in {LOCK.name}")


def obtainable(name: str, locked: Package) -> Package:
    offered = index(name in FIRMWARE)
    version = offered[locked.name].versions.get(locked.version) if locked.name in offered else None
    if version is not None and version.downloadable:
        return locked
    package = current(name)
    say(f"the mirror no longer has {locked.name} {locked.version}: taking {package.version}; "
        "`make image-lock` renews the lock file")
    return package


def source_file(package: Package, cache: Path) -> Path:
    return cache / f"{package.sha256}.source"


def is_cached(package: Package, cache: Path) -> bool:
    return (cache / package.sha256).exists() and source_file(package, cache).exists()


def source_of(package: Package, cache: Path) -> str:
    """Returns the name and version of the source package, by which Debian lists its advisories."""
    return source_file(package, cache).read_text()


def compiled_in() -> dict[Package, str]:
    """Returns the packages of this machine whose code is in Paddock's own programs, with their sources."""
    version, source = run("dpkg-query", "--show", f"--showformat=${{Version}} {SOURCE_FORMAT}", LLHTTP).split(" ", 1)
    return {Package(LLHTTP, version, ""): source}


def unpack(package: Package, downloads: Path, cache: Path) -> None:
    deb, = downloads.glob(f"{package.name}_*.deb")
    if sha256(deb) != package.sha256:
        raise Failure(f"{deb.name} does not have the sha256 that {LOCK.name} names")
    write(source_file(package, cache), run("dpkg-deb", "--show", f"--showformat={SOURCE_FORMAT}", deb))
    if (cache / package.sha256).exists():
        return
    tree = downloads / package.sha256
    run("dpkg-deb", "-x", deb, tree)
    for modules in tree.glob("lib/modules/*"):
        run("depmod", "-b", tree, modules.name)
    for folder in ("bin", "sbin", "lib", "lib64"):
        if (tree / folder).exists():
            run("cp", "-alf", tree / folder, tree / "usr")
            shutil.rmtree(tree / folder)
    tree.rename(cache / package.sha256)


def download(packages: list[Package], cache: Path) -> None:
    with tempfile.TemporaryDirectory(dir=cache) as downloads, ThreadPoolExecutor() as pool:
        say(f"downloading {len(packages)} packages")
        for firmware in {p.name in FIRMWARE for p in packages}:
            run("apt-get", *apt_options(apt_settings(firmware)), "download",
                *(f"{p.name}={p.version}" for p in packages if (p.name in FIRMWARE) == firmware), cwd=Path(downloads))
        say("unpacking them")
        list(pool.map(lambda package: unpack(package, Path(downloads), cache), packages))


def fetch(wanted: set[str], cache: Path) -> dict[str, Package]:
    """Those and all that an image always has, each unpacked in cache/SHA256."""
    unused = (KERNELS | EXTENDING | FIRMWARE) - wanted
    packages = {name: package if is_cached(package, cache) else obtainable(name, package)
                for name, package in read_lock()[1].items() if name not in unused}
    if unlocked := sorted({*wanted, *CONTENTS["root"]} - set(packages)):
        raise Failure(f"{LOCK.name} lacks {', '.join(unlocked)}: run `make image-lock`")
    cache.mkdir(parents=True, exist_ok=True)
    with (cache / "lock").open("w") as lock:    # builds may run side by side
        fcntl.flock(lock, fcntl.LOCK_EX)
        if missing := [package for package in packages.values() if not is_cached(package, cache)]:
            download(missing, cache)
    return packages
