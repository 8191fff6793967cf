"""Kernel modules, the initrd, and the unified kernel image."""
import fnmatch
import os
import re
from pathlib import Path

from common import CONTENTS, MACHINE, Failure, run, words, write
from rootfs import Tree, Verity, strip

# gpt: use the backup partition table if a power cut tore the first. no_timer_check: it fails on a busy hypervisor.
ARGUMENTS = "console=tty0 console={serial} quiet panic=3 oops=panic gpt no_timer_check net.ifnames=0"
SERIAL_CONSOLE = re.compile(r"(?<!\S)console=(tty(?:S|AMA)\S+)")
# Source: Linux 6.1, Documentation/x86/microcode.rst.
MICROCODE = {"intel-microcode": ("intel-ucode/*", "GenuineIntel.bin"),
             "amd64-microcode": ("amd-ucode/*.bin", "AuthenticAMD.bin")}
SECTION_ALIGNMENT = 0x10000
FIRST_SECTION = 0x100000    # behind the stub's own


def serial_console(appended: str) -> str:
    """Returns the port and its speed. The kernel uses only one serial console, so an appended one replaces ours."""
    found = SERIAL_CONSOLE.search(appended)
    return found[1] if found else f"{MACHINE['serial']},115200"


def arguments(root: Verity, appended: str) -> str:
    own = ARGUMENTS.format(serial=serial_console(appended))
    return f"{own} paddock_root={root.hash}:{root.blocks} {SERIAL_CONSOLE.sub('', appended)}".strip()


class Kernel:
    def __init__(self, variant: str, unpacked: dict[str, Path]) -> None:
        self.variant = variant
        self.package = CONTENTS[variant]["kernel"]
        self.unpacked = unpacked
        self.base = unpacked[self.package]
        self.image, = self.base.glob("boot/vmlinuz-*")
        self.folder, = self.base.glob("usr/lib/modules/*")
        lines = (line.split(":") for line in (self.folder / "modules.dep").read_text().splitlines())
        self.needs = {module: needs.split() for module, needs in lines}
        self.built_in = (self.folder / "modules.builtin").read_text().split()

    def modules(self, names: list[str]) -> list[Path]:
        """The files of these modules, each after those it needs."""
        ordered = []
        for name in names:
            pattern = name if "/" in name else f"*/{name}.ko"
            matches = fnmatch.filter(self.needs, pattern)
            if not matches and not fnmatch.filter(self.built_in, pattern):
                raise Failure(f"contents.ini: {self.package} has no module {name}")
            for module in sorted(matches):
                ordered += [*reversed(self.needs[module]), module]
        return [self.folder / module for module in dict.fromkeys(ordered)]

    def add_modules(self, tree: Tree) -> None:
        lists = [self.folder / f"modules.{name}" for name in ("order", "builtin", "builtin.modinfo")]
        for file in self.modules(words(self.variant, "late")) + lists:
            tree.add(self.package, self.base, file)
        run("depmod", "-b", tree.path, self.folder.name)

    def add_firmware(self, tree: Tree) -> None:
        """Adds the firmware files that the root's modules ask for, as far as the variant's packages have them."""
        packages = words(self.variant, "firmware")
        if not packages:
            return
        wanted = run("modinfo", "-F", "firmware", *self.modules(words(self.variant, "late"))).split()
        for package in packages:
            base = tree.unpacked[package]
            files = [file for name in wanted if (file := base / "usr/lib/firmware" / name).is_file()]
            if not files:
                raise Failure(f"contents.ini: no module of {self.variant} asks for a file of {package}")
            for file in files:
                tree.add(package, base, file)
                if file.is_symlink():
                    tree.add(package, base, file.resolve())

    def write_disk_drivers(self, tree: Path) -> None:
        """Writes /disks/*.ko, and /disks/aliases with a pattern and the modules for it on each line."""
        rows = [line.split() for line in (self.folder / "modules.alias").read_text().splitlines()]
        early = self.modules(words(self.variant, "early"))
        lines = []
        for name in words(self.variant, "disks"):
            modules = [module for module in self.modules([name]) if module not in early]
            for module in modules:
                write(tree / "disks" / module.name, module.read_bytes())
            paths = " ".join(f"/disks/{module.name}" for module in modules)
            patterns = [row[1] for row in rows if row[2:] == [name.replace("-", "_")]]
            if not patterns:
                raise Failure(f"contents.ini: {name} names no device, so it belongs under early")
            lines += [f"{pattern} {paths}\n" for pattern in patterns]
        write(tree / "disks/aliases", "".join(lines))

    def microcode(self, work: Path, epoch: int) -> bytes:
        """Returns the uncompressed archive in which the kernel looks for it, or nothing."""
        tree = work / "microcode.d"
        for package in words(self.variant, "microcode"):
            pattern, name = MICROCODE[package]
            files = sorted(self.unpacked[package].glob(f"usr/lib/firmware/{pattern}"))
            if not files:
                raise Failure(f"{package} has no {pattern}")
            write(tree / "kernel/x86/microcode" / name, b"".join(file.read_bytes() for file in files))
        return archive(tree, work / "microcode.cpio", epoch).read_bytes() if tree.exists() else b""

    def make_initrd(self, init: Path, work: Path, epoch: int) -> Path:
        """/init loads /modules/* in the order of their names, then /softdog/* if there is still no watchdog."""
        tree = work / "initrd.d"
        for folder, names in (("modules", words(self.variant, "early")), ("softdog", ["softdog"])):
            for number, module in enumerate(self.modules(names)):
                write(tree / folder / f"{number:03}-{module.name}", module.read_bytes())
        self.write_disk_drivers(tree)
        strip(init, tree / "init")
        (tree / "init").chmod(0o755)
        run("zstd", "-q", archive(tree, work / "initrd.cpio", epoch), "-o", work / "initrd")
        return write(work / "initrd", self.microcode(work, epoch) + (work / "initrd").read_bytes())


def archive(tree: Path, to: Path, epoch: int) -> Path:
    """Packs a folder in the format from which the kernel fills its first file system."""
    members = sorted(tree.rglob("*"))
    for member in members:
        os.utime(member, (epoch, epoch))
    run("cpio", "-o", "-Hnewc", "--reproducible", "-R0:0", "-O", to, cwd=tree,
        stdin="".join(f"{member.relative_to(tree)}\n" for member in members))
    return to


def unify(stub: Path, sections: dict[str, Path], to: Path) -> None:
    """One EFI program of kernel, initrd and arguments, so that one signature covers the root's hash too."""
    options, address = [], FIRST_SECTION
    for name, file in sections.items():
        options += [f"--add-section={name}={file}", f"--change-section-vma={name}={address:#x}"]
        address += (file.stat().st_size // SECTION_ALIGNMENT + 1) * SECTION_ALIGNMENT
    run("objcopy", "--preserve-dates", *options, stub, to)


def sections_of(unified: Path) -> dict[str, tuple[int, int]]:
    """Offset in the file and length of each section."""
    rows = re.findall(r"^ *\d+ (\S+) +(\w+) +\w+ +\w+ +(\w+)", run("objdump", "-h", unified), re.M)
    return {name: (int(offset, 16), int(length, 16)) for name, length, offset in rows}
