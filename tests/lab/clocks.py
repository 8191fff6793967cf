"""A wrong wall clock for a daemon, or for those of a packaged machine. It needs `make build/jepsen-clock.so`."""
import contextlib
import os
import shutil
import struct
from pathlib import Path
from typing import ContextManager, Iterator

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


def new_clock(path: Path) -> dict[str, str]:
    """Returns the environment in which a program uses that clock."""
    path.write_bytes(bytes(FILE_BYTES))
    return {"LD_PRELOAD": f"{BUILD}/jepsen-clock.so", "PADDOCK_CLOCK": str(path),
            "ASAN_OPTIONS": f"{os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"}


def shifted(machine: Machine, seconds: int) -> ContextManager[None]:
    return shifted_clock(machine.root / FILE[1:], seconds)


@contextlib.contextmanager
def shifted_clock(path: Path, seconds: int) -> Iterator[None]:
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), struct.pack("<q", seconds * 10**9), WALL_OFFSET)
        try:
            yield
        finally:
            os.pwrite(file.fileno(), struct.pack("<q", 0), WALL_OFFSET)
            os.fsync(file.fileno())
