"""What was seen in a run. All times are seconds since 1970, by the clock of the test."""
import math
from dataclasses import dataclass, field

from lab.reference_clients import Request
from schedule import FAULTS, Event


@dataclass
class Occurrence:
    """An event of the schedule, as it really happened."""
    event: Event
    begun: float
    ended: float = math.inf
    error: str = ""  # what a failed action printed


@dataclass
class Life:
    """The time in which a task had a process."""
    app: str
    task: str
    machine: str
    begun: float
    ended: float = math.inf
    last_seen: float = math.inf


@dataclass
class Probe:
    """The requests to one machine's balancer, DNS server or VIP."""
    way: str  # "lb", "dns" or "net": the daemon behind it
    machine: str
    app: str
    requests: list[Request]


@dataclass
class Report:
    """One call of `paddock status`."""
    begun: float
    ended: float
    is_ok: bool
    text: str


@dataclass
class History:
    begun: float
    ended: float = math.inf
    occurrences: list[Occurrence] = field(default_factory=list)
    lives: list[Life] = field(default_factory=list)
    probes: list[Probe] = field(default_factory=list)
    reports: list[Report] = field(default_factory=list)
    job_runs: list[tuple[float, str]] = field(default_factory=list)
    deployed: dict[str, float] = field(default_factory=dict)  # the apps of acknowledged deployments, with the time
    dropped: set[str] = field(default_factory=set)  # those of them whose last failure is a launch that was dropped
    healed: float = math.inf  # when the cluster was found whole after the last event

    def during(self, begin: float, end: float, kinds: tuple[str, ...] = FAULTS) -> list[Occurrence]:
        """An action that failed may still take effect, so it counts until the cluster has healed."""
        return [o for o in self.occurrences
                if o.event.kind in kinds and o.begun <= end and (self.healed if o.error else o.ended) >= begin]

    def running(self, app: str, begin: float, end: float) -> list[Life]:
        return [life for life in self.lives if life.app == app and life.begun <= begin and life.last_seen >= end]
