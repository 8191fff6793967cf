"""What happens in a run, as a function of its seed. Two lanes of faults overlap, and people work in a third.
Before them comes a quiet period with one deployment."""
import itertools
import random
from dataclasses import dataclass, replace

CONTROLS = ("m1", "m2", "m3")
MACHINES = (*CONTROLS, "m4")
CONTROL_DAEMONS = ("store@store", "master", "marathon", "gateway")
WORKER_DAEMONS = ("agent", "dns", "lb", "net", "node")
FAULTS = ("kill", "freeze", "power", "partition", "loss", "disk", "hang", "slow", "clock", "firewall", "memory")
ACTIONS = ("deploy", "update", "scale", "secret", "drain", "move", "rotate", "upgrade", "visit")
SHAPES = ("isolated", "deaf", "halves", "bridge", "ring", "all", "tasks")  # "tasks": "all", for the tasks' ports only
CLOCK_ERRORS_SECONDS = (-3600, 90, 8 * 3600, 400 * 86400)
SLOW_WRITES_PER_SECOND = (10, 50)
QUIET_DEPLOY_AT, QUIET_SECONDS = 10, 60
Link = tuple[str, str]


@dataclass(frozen=True)
class Event:
    at: int  # seconds after the start
    kind: str
    machine: str
    seconds: int = 0  # how long a fault lasts; an action lasts as long as its commands
    detail: str = ""  # a daemon, a shape, a clock's error or a slow disk's writes per second

    def __str__(self) -> str:
        return ":".join(map(str, (self.at, self.kind, self.machine, self.seconds, self.detail))).removesuffix(":")

    def overlaps(self, other: "Event") -> bool:
        return self.at <= other.at + other.seconds and other.at <= self.at + self.seconds

    def links(self) -> set[Link]:
        """Returns the senders and receivers between which a partition or packet loss drops packets."""
        if self.kind not in ("partition", "loss"):
            return set()
        first = MACHINES.index(self.machine)
        a, b, c, d = MACHINES[first:] + MACHINES[:first]
        if self.detail == "deaf":
            return {(b, a), (c, a), (d, a)}
        if self.detail in ("all", "tasks"):
            return {(sender, receiver) for sender, receiver in itertools.permutations(MACHINES, 2)}
        pairs = {"halves": [(a, c), (a, d), (b, c), (b, d)], "bridge": [(b, c), (b, d)],
                 "ring": [(a, c), (b, d)]}.get(self.detail, [(a, b), (a, c), (a, d)])
        return {*pairs, *((receiver, sender) for sender, receiver in pairs)}

    def machines(self) -> set[str]:
        """Returns the faulty machines: the one that is named, or both ends of each link that a wider partition cuts."""
        if all(self.machine in link for link in self.links()):
            return {self.machine}
        return set(itertools.chain(*self.links()))


def parse(text: str) -> list[Event]:
    """Reads a schedule as a run prints it. Raises ValueError."""
    events = []
    for word in text.split():
        at, kind, machine, seconds, detail = (*word.split(":"), "")[:5]
        if kind not in FAULTS + ACTIONS or machine not in MACHINES:
            raise ValueError(f"{word} names an unknown kind or machine")
        events.append(Event(int(at), kind, machine, int(seconds), detail))
    return events


def choose_fault(chance: random.Random, at: int, seconds_left: int) -> Event:
    kind, machine = chance.choice(FAULTS), chance.choice(MACHINES)
    details = {"kill": WORKER_DAEMONS + (CONTROL_DAEMONS if machine in CONTROLS else ()), "partition": SHAPES,
               "slow": tuple(map(str, SLOW_WRITES_PER_SECOND)),
               "clock": tuple(map(str, CLOCK_ERRORS_SECONDS))}.get(kind, ("",))
    seconds = 0 if kind in ("kill", "firewall") else min(chance.choice((5, 20, 45, 70)), seconds_left)
    return Event(at, kind, machine, seconds, chance.choice(details))


def choose(seed: int, seconds: int) -> list[Event]:
    chance = random.Random(seed)
    events: list[Event] = []
    for _ in range(2):
        at = chance.randint(5, 30)
        while at < seconds:
            fault = choose_fault(chance, at, seconds - at)
            if not any(other.machine == fault.machine and other.overlaps(fault) for other in events):
                events.append(fault)
                at += fault.seconds + chance.randint(5, 30)
    events += [Event(at, chance.choice(ACTIONS), chance.choice(MACHINES)) for at in range(10, seconds, 25)]
    return [Event(QUIET_DEPLOY_AT, "deploy", MACHINES[0]),
            *(replace(event, at=QUIET_SECONDS + event.at) for event in sorted(events, key=lambda event: event.at))]
