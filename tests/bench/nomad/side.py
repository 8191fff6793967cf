"""What make bench-nomad needs of each system: three servers and one machine for tasks, all on loopback."""
import abc
import ssl
from pathlib import Path
from typing import Any, NamedTuple, Optional

from lab import web


class Leader(NamedTuple):
    """The processes that lead, as if they ran on one machine."""
    pids: list[int]
    ports: list[int]
    survivors: list[str]    # the addresses of the other servers' API


class Side(abc.ABC):
    title: str

    def __init__(self, folder: Path, secure: bool) -> None:
        self.folder, self.secure = folder, secure
        self.scheme = "https" if secure else "http"
        self.tls: Optional[ssl.SSLContext] = None
        self.login: dict[str, str] = {}

    def call(self, method: str, url: str, body: Any = None, seconds: float = 10) -> Optional[web.Answer]:
        """Returns the answer if it reports success."""
        try:
            answer = web.request(method, url, body, self.login, seconds, self.tls)
        except web.FAILURES:
            return None
        return answer if answer.status < 300 else None

    @abc.abstractmethod
    def start(self) -> None:
        """Starts a new cluster, and returns when it takes a service."""

    @abc.abstractmethod
    def restore(self) -> None:
        """Starts the servers that do not run, and waits until all three take part."""

    @abc.abstractmethod
    def submit(self, name: str, command: str, count: int, url: str = "", seconds: float = 10) -> bool:
        """Returns whether the server at `url`, or else the leader, has accepted the service."""

    @abc.abstractmethod
    def remove(self, name: str) -> None:
        """Removes the service. Its tasks may still run."""

    @abc.abstractmethod
    def leader(self) -> Leader:
        """Returns who leads now."""

    @abc.abstractmethod
    def stop(self) -> None:
        """Ends the cluster."""
