"""The root file system: a tree of chosen files, packed as erofs, with its dm-verity hashes behind it."""
import re
import shutil
import uuid
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from common import CONTENTS, MACHINE, SOURCE, Failure, files_below, run, words, write

BLOCK_BYTES = 4096
VERITY_UUID_OFFSET = 16
LIBRARY_FOLDERS = (f"usr/lib/{MACHINE['triplet']}", f"usr/lib/{MACHINE['triplet']}/systemd")
FOLDERS = ("dev", "efi", "mnt", "proc", "run", "sys", "tmp", "var")
LINKS = {
    "bin": "usr/bin", "sbin": "usr/sbin", "lib": "usr/lib", "lib64": "usr/lib64",
    "usr/bin/sh": "dash",
    "usr/sbin/iptables": "xtables-nft-multi",
    "usr/sbin/iptables-restore": "xtables-nft-multi",
    "usr/sbin/ip6tables": "xtables-nft-multi",
    "usr/sbin/poweroff": "../bin/systemctl",
    "usr/sbin/reboot": "../bin/systemctl",
    "usr/lib/systemd/system/default.target": "multi-user.target",
    "etc/dropbear": "../var/lib/dropbear",
    "etc/mtab": "../proc/self/mounts",
    "etc/os-release": "../usr/lib/os-release",
    "etc/resolv.conf": "../run/systemd/resolve/resolv.conf",
    "root": "var/root",
}
PRODUCT_FOLDERS = ("usr/bin", "usr/lib/systemd", "usr/share/paddock")
PRODUCT_FILES = ("usr/lib/libmesos.so",)


def is_elf(path: Path) -> bool:
    if path.is_symlink():
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def strip(program: Path, to: Path) -> None:
    """Debug information and the build ID are all that depends on the folder in which it was compiled."""
    run("objcopy", "--strip-all", "--remove-section=.note.gnu.build-id", program, to)


class Tree:
    """The files of the root, and the package that each came from."""

    def __init__(self, path: Path, unpacked: dict[str, Path]) -> None:
        self.path = path
        self.unpacked = unpacked
        self.owners: dict[Path, str] = {}

    def add(self, owner: str, base: Path, file: Path) -> Path:
        to = self.path / file.relative_to(base)
        to.parent.mkdir(parents=True, exist_ok=True)
        to.unlink(missing_ok=True)
        shutil.copyfile(file, to, follow_symlinks=False)
        if not to.is_symlink():
            to.chmod(0o755 if file.stat().st_mode & 0o100 else 0o644)
        self.owners[to] = owner
        return to

    def take(self, package: str, pattern: str) -> list[Path]:
        base = self.unpacked[package]
        folder, _, name = pattern.rpartition("/")
        # Path.glob alone would leave out links whose target is in another package.
        files = [file for file in base.glob(f"{folder}/*") if file.match(name)]
        if not files:
            raise Failure(f"contents.ini: {package} has no {pattern}")
        return [self.add(package, base, file) for file in files]

    def overlay(self, folder: Path) -> None:
        for file in files_below(folder):
            self.add("paddock", folder, file)

    def add_product(self, staged: Path) -> None:
        files = [file for folder in PRODUCT_FOLDERS for file in files_below(staged / folder)]
        for file in files + [staged / name for name in PRODUCT_FILES]:
            copy = self.add("paddock", staged, file)
            if is_elf(file):
                strip(file, copy)

    def add_libraries(self) -> None:
        offered = {file.name: (package, file) for package, base in self.unpacked.items()
                   for folder in LIBRARY_FOLDERS for file in (base / folder).glob("*.so*")}
        seen: set[str] = set()
        pending = [file for file in self.owners if is_elf(file)]
        while pending:
            needed = set(re.findall(r"\(NEEDED\).*\[(.*)\]", run("readelf", "-d", *pending))) - seen
            seen |= needed
            pending = []
            for name in sorted(needed):
                if name not in offered:
                    raise Failure(f"no package has {name}: add it to image/contents.ini and run `make image-lock`")
                package, file = offered[name]
                if file.is_symlink():
                    self.add(package, self.unpacked[package], file)
                pending.append(self.add(package, self.unpacked[package], file.resolve()))

    def empty_unicode_tables(self) -> None:
        """ICU's 31 MB of tables come with libarchive, by way of libxml2, for xar archives in rare encodings."""
        for library in self.path.glob("usr/lib/*/libicudata.so.*.*"):
            major = library.name.split(".")[2]
            run(f"{MACHINE['triplet']}-gcc", "-shared", "-nostdlib", "-s", f"-Wl,-soname,{library.stem}", "-o", library,
                "-xc", "-", stdin=f"const char icudt{major}_dat[64] = {{0}};")

    def add_links(self) -> None:
        for name, target in LINKS.items():
            (self.path / name).symlink_to(target)
        present = {file.name for file in self.path.glob("usr/*bin/*")}
        for applet in set(run(self.path / "usr/bin/busybox", "--list").split()) - present:
            (self.path / "usr/bin" / applet).symlink_to("busybox")

    def add_notices(self, outside: list[str]) -> None:
        for package in {*self.owners.values(), *outside} - {"paddock"}:
            for notice in self.unpacked[package].glob("usr/share/doc/*/copyright"):
                self.add(package, self.unpacked[package], notice)

    def take_section(self, section: str) -> None:
        for package in CONTENTS[section]:
            for pattern in words(section, package):
                self.take(package, pattern)

    def populate_extension(self, name: str) -> None:
        """With its libraries, so that it runs on a root that has dropped one."""
        self.take_section(f"extension {name}")
        self.add_libraries()
        self.overlay(SOURCE / "extensions" / name)

    def populate(self, staged: Path, version: str, variant: str) -> None:
        for folder in FOLDERS:
            (self.path / folder).mkdir(parents=True)
        self.take_section("root")
        self.add_product(staged)
        self.add_libraries()
        self.empty_unicode_tables()
        self.overlay(SOURCE / "root")
        self.add_links()
        authorities = files_below(self.path / "usr/share/ca-certificates")
        write(self.path / "etc/ssl/certs/ca-certificates.crt", b"\n".join(file.read_bytes() for file in authorities))
        write(self.path / "usr/lib/os-release", f'ID=paddock\nID_LIKE=debian\nNAME=Paddock\nVERSION_ID={version}\n'
              f'VARIANT_ID={variant}\nPRETTY_NAME="Paddock {version}"\n')

    def move_shell(self, terminal: str) -> None:
        unit = self.path / "usr/lib/systemd/system/paddock-shell.service"
        write(unit, unit.read_text().replace("/dev/ttyS0", f"/dev/{terminal}"))

    def sizes(self) -> Counter[str]:
        sizes: Counter[str] = Counter()
        for file, owner in self.owners.items():
            sizes[owner] += file.lstat().st_size
        return sizes


class Verity(NamedTuple):
    hash: str
    blocks: int     # of the file system; a superblock and the hashes follow


def pack(tree: Path, image: Path, epoch: int, quick: bool) -> Verity:
    """Write the content of a slot, or of an extension."""
    run("mkfs.erofs", "-zlz4" if quick else "-zlz4hc", "-C65536", "-x-1", f"-T{epoch}", "--all-root",
        f"-U{uuid.UUID(int=epoch)}", image, tree)
    data_bytes = image.stat().st_size
    report = run("veritysetup", "format", "--salt=-", f"--hash-offset={data_bytes}", image, image)
    root_hash, = re.findall(r"Root hash:\s*(\w+)", report)
    with image.open("r+b") as file:
        file.seek(data_bytes + VERITY_UUID_OFFSET)
        file.write(bytes.fromhex(root_hash)[:16])
    return Verity(root_hash, data_bytes // BLOCK_BYTES)
