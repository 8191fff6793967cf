"""make takeover-check: standbys depose a leader whose process has died, and no other leader.

Sessions last ten minutes here, so a takeover that happens at all has not waited for one to expire. CI runs only the
first scenario, because the others depend on time.
"""
import contextlib
import signal
import socket
import sys

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

from lab.basics import READY_SECONDS, NeverHappened, wait_for
from lab.cluster import Cluster
from lab.daemon import Daemon
from lab.scenarios import expect, run, scenario
from pairs import has_taken_over, kill_with_the_stores_leader, pairs

SESSION_MS = 600 * 1000
PATIENCE_SECONDS = 120
SILENT_SECONDS = 4    # more than the standbys need to depose a dead leader


def wait_until_watching(standby: Daemon) -> None:
    wait_for(f"{standby.name} to watch the leader", lambda: "leader.watched" in standby.log())


def check_takeover(fast: bool) -> None:
    with pairs(SESSION_MS, fast) as p:
        bystander = KazooClient(p.cluster.store.hosts(), timeout=SESSION_MS / 1000)
        bystander.start(READY_SECONDS)
        try:
            bystander.create("/bystander", ephemeral=True)
            for standby in p.standbys:
                wait_until_watching(standby)
            kill_with_the_stores_leader(p)
            for standby in p.standbys:
                wait_for(f"{standby.name} to take over", lambda: has_taken_over(standby), PATIENCE_SECONDS)
            retry = KazooRetry(max_tries=-1, max_delay=1, deadline=PATIENCE_SECONDS)
            expect("another session's node is gone", retry(bystander.exists, "/bystander") is None, False)
        finally:
            bystander.stop()


@scenario
def leaders_die_with_the_stores_leader() -> None:
    check_takeover(fast=False)


@scenario
def fast_failover_when_all_leaders_die() -> None:
    check_takeover(fast=True)


def check_silent_leaders(fast: bool) -> None:
    """This check looks for a takeover that must not happen, so a wrong one could also come too late to be seen."""
    with pairs(SESSION_MS, fast) as p:
        for standby in p.standbys:
            wait_until_watching(standby)
        for leader in p.leaders:
            leader.signal(signal.SIGSTOP)
        p.cluster.store.leader().kill()
        p.cluster.store.leader()
        with contextlib.suppress(NeverHappened):
            wait_for("a takeover", lambda: any(map(has_taken_over, p.standbys)), SILENT_SECONDS)
        expect("standbys that have taken over", [s.name for s in p.standbys if has_taken_over(s)], [])


@scenario
def silent_leaders_stay() -> None:
    check_silent_leaders(fast=False)
    check_silent_leaders(fast=True)


def check_leader_behind_a_dead_proxy(fast: bool) -> None:
    with Cluster(masters=0, agents=0) as cluster, socket.create_server(("127.0.0.1", 0)) as proxy:
        leader = cluster.add_master({"advertise_port": proxy.getsockname()[1]})
        cluster.leader()
        standby = cluster.add_master({"fast_failover": str(fast).lower()})
        wait_until_watching(standby)
        accepted = [proxy.accept()[0] for _ in range(2)]    # the watch, and the question for the leader's version
        proxy.close()
        for connection in accepted:
            connection.close()
        wait_for("the leader to answer the challenge", lambda: "leader.spared" in standby.log())
        expect("the leader", cluster.leader().name, leader.name)
        expect("the leader has stepped down", "master.step_down" in leader.log(), False)


@scenario
def leader_behind_a_dead_proxy_stays() -> None:
    check_leader_behind_a_dead_proxy(fast=False)
    check_leader_behind_a_dead_proxy(fast=True)


if __name__ == "__main__":
    sys.exit(run("takeover"))
