"""An ext4 file system in a sparse file, which can fill up and lose its power."""
import contextlib
import fcntl
import os
import struct
import subprocess
import threading
from pathlib import Path
from typing import Optional

EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2
REFILL_SECONDS = 0.02


class Disk:
    """The methods raise CalledProcessError where loop devices or mounts are not allowed."""

    def __init__(self, place: Path) -> None:
        self.place = place
        self.image = place.with_suffix(".ext4")
        self.filler = place / "filler"
        self._freed = threading.Event()
        self._keeper: Optional[threading.Thread] = None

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
        self._stop_filling()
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

    def _keep_full(self) -> None:
        """journald makes room when it meets a full disk, enough for several launches."""
        while not self._freed.wait(REFILL_SECONDS):
            with contextlib.suppress(OSError):
                if os.statvfs(self.place).f_bavail > 0:
                    self._allocate_the_rest()

    def fill(self, leave_mib: int = 0) -> None:
        """Takes all free blocks but `leave_mib`. They are only allocated, so this costs no memory. Without `leave_mib`
        it also takes those that become free, until free() or unmount()."""
        self.sync()
        self._allocate_the_rest()
        if leave_mib:
            os.truncate(self.filler, max(0, self.filler.stat().st_size - (leave_mib << 20)))
            return
        self._freed.clear()
        self._keeper = threading.Thread(target=self._keep_full, daemon=True)
        self._keeper.start()

    def _stop_filling(self) -> None:
        self._freed.set()
        if self._keeper:
            self._keeper.join()

    def free(self) -> None:
        self._stop_filling()
        self.filler.unlink(missing_ok=True)
