"""Three servers of the store with two masters and two schedulers, of which the first ones lead."""
import contextlib
import signal
from typing import Iterator, NamedTuple

from lab import web
from lab.basics import wait_for
from lab.cluster import Cluster
from lab.daemon import Daemon
from lab.marathon import Marathon


class Pairs(NamedTuple):
    cluster: Cluster
    leaders: list[Daemon]
    standbys: list[Daemon]


@contextlib.contextmanager
def pairs(session_ms: int, fast: bool = False) -> Iterator[Pairs]:
    master_flags = {"zk_session_timeout": f"{session_ms}ms", "fast_failover": str(fast).lower()}
    scheduler_flags = {"zk_session_timeout": session_ms, "fast_failover": str(fast).lower()}
    with Cluster(stores=3, agents=0, master_flags=master_flags,
                 store_settings={"maxSessionTimeout": session_ms}) as cluster:
        marathon = Marathon(cluster, flags=scheduler_flags)
        standbys = [cluster.add_master(master_flags), marathon.add_standby(scheduler_flags)]
        wait_for("the standby master to follow", lambda: "master.standby" in standbys[0].log())
        yield Pairs(cluster, [cluster.masters[0], marathon.schedulers[0]], standbys)


def has_taken_over(daemon: Daemon) -> bool:
    log = daemon.log()
    return "master.serves" in log or "seat.leading" in log


def wait_until_accepted(leader: Daemon) -> None:
    """A server accepts connections in their order, so after an answer it has accepted all earlier ones."""
    web.request("GET", leader.url + "/ping")


def kill_with_the_stores_leader(p: Pairs) -> None:
    """The store's leader goes first, so that it cannot end the sessions."""
    store_leader = p.cluster.store.leader()
    for leader in p.leaders:
        wait_until_accepted(leader)
    store_leader.signal(signal.SIGKILL)
    for leader in p.leaders:
        leader.signal(signal.SIGKILL)
