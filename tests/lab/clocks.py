"""A wrong wall clock for the daemons of a packaged machine. It needs `make build/jepsen-clock.so`."""
import contextlib
import os
import shutil
import struct
from typing import Iterator

from lab.basics import BUILD
from lab.machines import ASAN_OPTIONS, Machine

FILE, LIBRARY = "/usr/lib/jepsen-clock", "/usr/lib/jepsen-clock.so"
FILE_BYTES, WALL_OFFSET = 48, 8  # struct shift of jepsen/clock_shim_io.c


def prepare(machine: Machine) -> None:
    """Call it before the machine gets the package."""
    shutil.copy(f"{BUILD}/jepsen-clock.so", machine.root / LIBRARY[1:])
    machine.write(FILE, "\0" * FILE_BYTES)
    machine.write("/etc/systemd/system/paddock-.service.d/clock.conf",
                  f"[Service]\nEnvironment=LD_PRELOAD={LIBRARY} PADDOCK_CLOCK={FILE} "
                  f"{ASAN_OPTIONS}:verify_asan_link_order=0\n")


@contextlib.contextmanager
def shifted(machine: Machine, seconds: int) -> Iterator[None]:
    with open(machine.root / FILE[1:], "r+b") as file:
        os.pwrite(file.fileno(), struct.pack("<q", seconds * 10**9), WALL_OFFSET)
        try:
            yield
        finally:
            os.pwrite(file.fileno(), struct.pack("<q", 0), WALL_OFFSET)
            os.fsync(file.fileno())
