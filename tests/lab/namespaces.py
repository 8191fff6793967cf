"""A network or a folder of its own for a part of a test."""
import contextlib
import ctypes
import subprocess
from typing import Iterator

CLONE_NEWNET = 0x40000000
CLONE_NEWNS = 0x20000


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


@contextlib.contextmanager
def own_folder(path: str) -> Iterator[None]:
    """Gives this thread and its children an empty folder that other processes do not see. It needs root.

    The thread stays in a mount namespace of its own.
    """
    assert ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0
    subprocess.run(["mount", "--make-rslave", "/"], check=True)
    subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "tmpfs", path], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", path], check=True)
