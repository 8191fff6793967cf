"""An ext4 file system in a sparse file, which can fill up and lose its power."""
import fcntl
import os
import struct
import subprocess
from pathlib import Path

EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2
USUAL_RESERVED_BLOCKS = 4096


class Disk:
    """The methods raise CalledProcessError where loop devices or mounts are not allowed."""

    def __init__(self, place: Path) -> None:
        self.place = place
        self.image = place.with_suffix(".ext4")
        self.filler = place / "filler"

    def format(self, mib: int) -> None:
        self.place.mkdir(parents=True)
        with open(self.image, "wb") as image:
            image.truncate(mib << 20)
        subprocess.run(["mkfs.ext4", "-q", "-m0", "-E", "lazy_itable_init,lazy_journal_init", self.image], check=True)

    def mount(self) -> None:
        # `mount -o loop` would reuse the device of before a power cut, which other mount namespaces may still hold.
        device = subprocess.check_output(["losetup", "--find", "--show", self.image], text=True).strip()
        try:
            subprocess.run(["mount", "-o", "noinit_itable", device, self.place], check=True)
        finally:
            subprocess.run(["losetup", "--detach", device], check=True)  # takes effect with the last unmount

    def sync(self) -> None:
        subprocess.run(["sync", "--file-system", self.place], check=True)

    def cut_power(self) -> None:
        """Drops all that was not synced. The file system then fails every call until it is mounted again."""
        if not os.path.ismount(self.place):
            raise RuntimeError(f"{self.place} is not mounted")
        directory = os.open(self.place, os.O_RDONLY)
        try:
            fcntl.ioctl(directory, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(directory)

    def unmount(self) -> None:
        if os.path.ismount(self.place):
            subprocess.run(["umount", "--lazy", self.place], check=True)

    def _allocate_the_rest(self) -> None:
        with open(self.filler, "ab") as filler:
            step = 1 << 30
            while step >= 4096:
                try:
                    os.posix_fallocate(filler.fileno(), self.filler.stat().st_size, step)
                except OSError:
                    step //= 8

    def _reserve(self, blocks: int) -> None:
        """Sets the number of free blocks that ext4 gives to no file, not even to root's. Mounting resets it."""
        device = os.stat(self.place).st_dev
        name = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}").resolve().name
        Path(f"/sys/fs/ext4/{name}/reserved_clusters").write_text(str(blocks))

    def fill(self, leave_mib: int = 0) -> None:
        """Takes all free blocks but `leave_mib`. They are only allocated, so this costs no memory. Without `leave_mib`
        the disk stays full until free(), although journald deletes files when it meets a full disk."""
        self.sync()
        self._allocate_the_rest()
        if leave_mib:
            os.truncate(self.filler, max(0, self.filler.stat().st_size - (leave_mib << 20)))
        else:
            self._reserve(os.statvfs(self.place).f_blocks)

    def free(self) -> None:
        self.filler.unlink(missing_ok=True)
        self._reserve(USUAL_RESERVED_BLOCKS)
