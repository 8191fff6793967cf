"""libpaddock from Python, through its public functions alone, and helpers to build calls."""
import contextlib
import ctypes
import json
import os
import sys
import tempfile
import time
from typing import Any, Callable, Iterator, Optional

from lab.basics import BUILD, READY_SECONDS, NeverHappened
from lab.web import Json

EXPLICIT, MANUAL = 2, 4
RESULTS = ["STOPPED", "TIMEOUT", "EVENT", "CONNECTED", "DISCONNECTED", "CALL_FAILED"]

lib = ctypes.CDLL(f"{BUILD}/libpaddock.so.0")
lib.paddock_scheduler_open.restype = lib.paddock_executor_open.restype = ctypes.c_void_p


class Refused(Exception):
    """A function of the library has failed, with this text."""


def scalars(**amounts: float) -> list[Json]:
    return [{"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in amounts.items()]


def call_of(kind: str, **body: Any) -> Json:
    return {"type": kind, kind.lower(): body} if body else {"type": kind}


def launch_of(offer: Json, task_id: str, command: Optional[str] = None, **more: Any) -> Json:
    """Returns an ACCEPT with one task. What is left of the offer comes back at once."""
    task = {"name": task_id, "task_id": {"value": task_id}, "agent_id": offer["agent_id"],
            "resources": scalars(cpus=0.1, mem=32), **({"command": {"value": command}} if command else {}), **more}
    return call_of("ACCEPT", offer_ids=[offer["id"]], filters={"refuse_seconds": 0},
                   operations=[{"type": "LAUNCH", "launch": {"task_infos": [task]}}])


class Peer:
    """Either end of a framework. Events that nobody has asked for yet wait in `unread`."""

    def __init__(self) -> None:
        self.unread: list[Json] = []

    def send(self, call: Json) -> None:
        raise NotImplementedError

    def receive(self, seconds: float) -> Json:
        """Returns the next event; another result is an event with its name as the type."""
        raise NotImplementedError

    def call(self, kind: str, **body: Any) -> None:
        self.send(call_of(kind, **body))

    def next(self, kind: str, fits: Callable[[Json], bool] = lambda body: True) -> Json:
        """Returns the body of the first event of that type which fits."""
        end = time.monotonic() + READY_SECONDS
        while True:
            for event in self.unread:
                if event["type"] == kind and fits(event.get(kind.lower(), {})):
                    self.unread.remove(event)
                    return dict(event.get(kind.lower(), {}))
            if self.has("TIMEOUT") or self.has("STOPPED"):
                raise NeverHappened(f"the event {kind}; these came: {str(self.unread)[:3000]}")
            self.unread.append(self.receive(max(0, end - time.monotonic())))

    def has(self, kind: str) -> bool:
        return any(event["type"] == kind for event in self.unread)

    def subscribe(self, **info: Any) -> str:
        """Returns the framework's id."""
        self.call("SUBSCRIBE", framework_info={"name": "test", **info})
        return str(self.next("SUBSCRIBED")["framework_id"]["value"])

    def offer(self) -> Json:
        return dict(self.next("OFFERS")["offers"][0])

    def update(self, task_id: str, state: str) -> Json:
        return dict(self.next("UPDATE", lambda u: (u["status"]["task_id"]["value"], u["status"]["state"]) ==
                              (task_id, state))["status"])

    def run_task(self, task_id: str, command: str = "sleep 600") -> None:
        self.send(launch_of(self.offer(), task_id, command))
        self.update(task_id, "TASK_RUNNING")


class Driver(Peer):
    """A scheduler's driver, or an executor's if there is no master."""

    def __init__(self, master: Optional[str], principal: Optional[str] = None, secret: Optional[str] = None,
                 flags: int = 0) -> None:
        super().__init__()
        error = ctypes.create_string_buffer(512)
        texts = [text.encode() if text is not None else None for text in (master, principal, secret)]
        self.handle = ctypes.c_void_p(lib.paddock_scheduler_open(*texts, flags, error) if master is not None
                                      else lib.paddock_executor_open(flags, error))
        if not self.handle:
            raise Refused(error.value.decode())

    def __enter__(self) -> "Driver":
        return self

    def __exit__(self, *_: object) -> None:
        lib.paddock_close(self.handle)

    def send(self, call: Json) -> None:
        error, text = ctypes.create_string_buffer(512), json.dumps(call).encode()
        if lib.paddock_send(self.handle, text, ctypes.c_size_t(len(text)), error) != 0:
            raise Refused(error.value.decode())

    def receive(self, seconds: float) -> Json:
        data = ctypes.c_char_p()
        result = RESULTS[lib.paddock_receive(self.handle, ctypes.byref(data), None, int(seconds * 1000))]
        text = (data.value or b"").decode()
        return dict(json.loads(text)) if result == "EVENT" else {"type": result, result.lower(): {"message": text}}


@contextlib.contextmanager
def captured_log() -> Iterator[Callable[[], str]]:
    """Yields a function that returns what the library has written to standard error. A failure shows it."""
    with tempfile.NamedTemporaryFile() as log:
        def read() -> str:
            with open(log.name, encoding="utf-8") as f:
                return f.read()
        saved = os.dup(2)
        os.dup2(log.fileno(), 2)
        shown = True
        try:
            yield read
            shown = False
        finally:
            os.dup2(saved, 2)
            os.close(saved)
            print(read() if shown else "", end="", file=sys.stderr)
