"""The disk in the formats that hypervisors import: qcow2, and an OVA file with a VMDK disk.

Source: DMTF DSP0243 (Open Virtualization Format 1.1), and CIM_ResourceAllocationSettingData for the resource types.
"""
import os
import re
import tarfile
from pathlib import Path

from common import SOURCE, Failure, run, sha256, write

DISK_BYTES = 16 << 30   # the first boot makes the rest a data partition; the owner can grow the disk later
DESCRIPTOR_BYTES_MAX = 16 << 10


def convert(image: Path, to: Path, work: Path, *options: str) -> None:
    grown = work / "grown.raw"
    run("cp", "--sparse=always", image, grown)
    os.truncate(grown, DISK_BYTES)
    # With one request at a time, the blocks have the same order in each build.
    run("qemu-img", "convert", "-m1", "-fraw", *options, grown, to.name, cwd=to.parent)
    grown.unlink()


def create_qcow2(to: Path, image: Path, work: Path) -> None:
    convert(image, to, work, "-Oqcow2", "-c")


def set_content_id(vmdk: Path, content_id: str) -> None:
    """Replaces the random ID in the disk's descriptor. That ID has up to eight digits, and zeros follow the text."""
    with vmdk.open("r+b") as file:
        start = file.read(DESCRIPTOR_BYTES_MAX)
        match = re.search(rb"\nCID=[0-9a-f]+(\n[^\0]*)", start)
        if not match:
            raise Failure("qemu-img has written a VMDK file without a content ID")
        file.seek(match.start())
        file.write(b"\nCID=" + content_id[:8].encode() + match[1])


def create_ova(to: Path, image: Path, version: str, work: Path, epoch: int) -> None:
    """`image` is the disk for BIOS, which every importer gives a machine by default."""
    vmdk = work / f"{to.stem}.vmdk"
    convert(image, vmdk, work, "-Ovmdk", "-osubformat=streamOptimized,adapter_type=lsilogic")
    set_content_id(vmdk, sha256(image))
    ovf = write(work / f"{to.stem}.ovf", (SOURCE / "machine.ovf").read_text().format(
        name=to.stem, version=version, disk=vmdk.name, file_bytes=vmdk.stat().st_size, disk_bytes=DISK_BYTES))
    manifest = write(work / f"{to.stem}.mf", "".join(f"SHA256({file.name})= {sha256(file)}\n" for file in (ovf, vmdk)))
    with tarfile.open(to, "w", format=tarfile.USTAR_FORMAT) as archive:
        for file in (ovf, manifest, vmdk):  # the standard's order
            member = tarfile.TarInfo(file.name)
            member.size, member.mtime = file.stat().st_size, epoch
            with file.open("rb") as content:
                archive.addfile(member, content)
