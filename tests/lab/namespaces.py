"""A network of its own for a part of a test."""
import contextlib
import ctypes
import subprocess
from typing import Iterator

CLONE_NEWNET = 0x40000000


@contextlib.contextmanager
def own_network() -> Iterator[bool]:
    """Move this thread, and the children that it starts, into a network namespace that has only loopback.

    Yields False, and changes nothing, if this user cannot make one. Download what the test needs first.
    """
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net", "rb") as outside:
        if libc.unshare(CLONE_NEWNET) != 0:
            yield False
            return
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield True
        finally:
            libc.setns(outside.fileno(), CLONE_NEWNET)
