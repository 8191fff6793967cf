"""The reference cluster moves to new machines by docs/moving/secure-cluster.md, and back.

MACHINES=3 gives each side three machines in place of one, and WORKERS=1 a worker too. VERBOSE=1 shows the commands.
"""
import contextlib
import os
import time
from pathlib import Path
from typing import Iterator

import pytest

from lab import reference_apps as apps
from lab.basics import BUILD, ROOT, assert_equal
from lab.machines import Machine
from lab.migration import Workstation, found_cluster, manual
from lab.reference import ReferenceCluster, reference_cluster, tasks_on

pytestmark = pytest.mark.needs("machines")
MACHINES, WORKERS = int(os.environ.get("MACHINES", 1)), int(os.environ.get("WORKERS", 0))


class Move:
    def __init__(self, cluster: ReferenceCluster) -> None:
        self.cluster = cluster
        self.old = cluster.machines
        self.new = [cluster.new_machine() for _ in self.old]
        self.desk = Workstation(cluster.site.folder)
        self.desk.log_in("new", self.new[0], found_cluster(self.new, workers=WORKERS))
        self.desk.log_in("old", self.old[0], cluster.site.password)

    def point_clients_to(self, machines: list[Machine]) -> None:
        store = self.cluster.store
        self.cluster.controls, self.cluster.workers = machines[:MACHINES], machines[MACHINES:]
        now = time.time()
        for client in (*self.cluster.web, store):
            self.cluster.site.wait(f"{client.name} at its new address", lambda: client.has_succeeded(now))
        store.leave_former_servers(self.cluster.check_writes)

    def check_sound(self, machines: list[Machine]) -> None:
        """The cluster consists of these machines, and has lost nothing."""
        cluster = self.cluster
        cluster.check()
        cluster.eventually(lambda: assert_equal("the machines", [
            row.split()[0] for row in machines[0].run("paddock cluster list").splitlines()[1:]
        ], [machine.name for machine in machines]))
        cluster.paddock("audit verify")
        cluster.paddock("secret get shop/db-password", "shop", says=apps.SECRETS["shop/db-password"])

    def control_new(self, verb: str, daemon: str) -> None:
        for machine in self.new[:MACHINES]:
            machine.run(f"systemctl {verb} paddock-{daemon}")

    def stop_new_masters(self) -> None:
        """Returns when a standby of the source leads."""
        self.control_new("stop", "master")
        self.cluster.eventually(lambda: self.desk.run("zk-migrate validate", 1, "leader is a master of the source"))

    def check_undisturbed(self) -> None:
        self.cluster.expect_no_failed_request()
        assert self.cluster.store.has_its_session() is True, "the client has its session"

    def check_networks_are_joined(self) -> None:
        """Both sides reach tasks on the overlay and behind the balancers, on whichever side those run."""
        self.cluster.controls, self.cluster.workers = self.old[:MACHINES], self.old[MACHINES:] + self.new
        self.cluster.eventually(self.cluster.check_network)
        self.cluster.workers = self.old[MACHINES:]

    def check_moved(self) -> None:
        cluster = self.cluster
        self.check_undisturbed()
        for machine in self.old:
            machine.wait_says("systemctl is-active paddock-gateway paddock-agent | sort -u || true", r"^inactive\n$")
            machine.power_off()
        cluster.eventually(cluster.check_network)
        cluster.check_writes()
        self.check_undisturbed()
        for machine in self.new:
            machine.power_off()
        for machine in self.new:
            machine.boot()
        now = time.time()
        cluster.eventually(cluster.check_tasks)
        cluster.eventually(lambda: cluster.paddock("status", status=1, says="Run paddock security rotate all"))
        cluster.eventually(lambda: cluster.paddock("audit verify"))
        for context in ("old", "new"):
            self.desk.run(f"paddock --context {context} --timeout 60s user list", says="alice")
        self.new[0].run("paddock security rotate all")
        self.check_sound([*self.new, cluster.add("worker")])
        cluster.site.wait("a run of the job", lambda: any(at > now for at, _ in cluster.job.runs), 1)

    def check_returned(self) -> None:
        self.check_sound(self.old)
        self.check_undisturbed()
        assert [task for machine in self.new for task in tasks_on(machine)] == [], "tasks on the target"
        self.new[0].wait_says("paddock cluster list && paddock audit verify && paddock status", "")
        users = self.desk.run("paddock --context new --timeout 60s user list", says="admin")
        assert "alice" not in users, "the target has a user of the source"


@contextlib.contextmanager
def new_move() -> Iterator[Move]:
    with reference_cluster(MACHINES, WORKERS) as cluster:
        yield Move(cluster)


def check_later_version_is_refused(desk: Workstation) -> None:
    """A copy of the program with another version in it stands for a much later release."""
    version, later = Path(ROOT, "VERSION").read_bytes().strip() + b"\0", desk.home / "later"
    later.write_bytes(Path(BUILD, "zk-migrate").read_bytes().replace(version, b"7" + version[1:]))
    later.chmod(0o755)
    desk.run(manual("Plan")[0].replace("zk-migrate", "./later"), 1, "one minor version at a time")


@pytest.mark.commit
def test_moves() -> None:
    with new_move() as move:
        check_later_version_is_refused(move.desk)
        move.desk.run(manual("Plan")[0], says=rf"interrupts {apps.DATABASE}, while its volume moves .* MiB")
        for phase, line in enumerate(manual("Move"), 1):
            move.desk.run(line)
            if phase == 2:
                move.desk.run("zk-migrate validate --phase=next",
                              says=r"ok +target_reads_secrets.*\n +ok +audit_trail_copied.*\n +ok +agents_accept")
            if phase in (4, 5):
                move.check_networks_are_joined()
                status = move.old[0].run("paddock status || true")
                assert f"{move.new[0].ip}:2181" in status and "serve different" not in status
        move.cluster.check_writes()  # The client may still be connecting again after the hand-over.
        move.desk.run(manual("End")[0], 1, "would drop its 1 clients")
        move.point_clients_to(move.new)
        move.desk.run(manual("End")[0])
        move.check_moved()


@pytest.mark.release
def test_waits_for_the_daemons_of_the_target() -> None:
    with new_move() as move:
        def start_while_linked(daemon: str) -> None:
            assert not move.desk.record().get("sync_stopped"), "the sync has stopped"
            move.control_new("start", daemon)

        no_master = r"waits: .*master of the source.* masters 0 answer"
        for phase, line in enumerate(manual("Move"), 1):
            if phase in (4, 5):
                move.stop_new_masters()
            if phase == 4:
                move.control_new("start", "master")
            if phase == 5:
                move.desk.run_and_mend(line, {no_master: lambda: start_while_linked("master")})
            else:
                move.desk.run(line)
        move.point_clients_to(move.new)
        move.control_new("stop", "marathon")
        move.stop_new_masters()
        move.desk.run_and_mend(manual("End")[0], {no_master: lambda: start_while_linked("master"),
                                                  "waits: .*marathon": lambda: start_while_linked("marathon")})
        move.check_moved()


@pytest.mark.release
def test_rolls_back_from_each_phase_and_is_killed() -> None:
    with new_move() as move:
        for last in map(int, os.environ.get("PHASES", "123456")):
            for line in manual("Move")[:last]:
                move.desk.run_with_kills(line)
            if last >= 5:
                assert move.cluster.tasks() == [], "tasks on the source"
            move.cluster.check_writes()
            move.desk.run_with_kills(manual("Go back")[0])
            move.check_returned()
            print(f"      back from phase {last}", flush=True)
        for phase, line in enumerate(manual("Move"), 1):
            if phase == 5:
                move.desk.kill_when(line, lambda: move.desk.record()["volume_moves"])
                move.desk.run("zk-migrate rollback --to-phase=3")
                move.cluster.check_writes()
                move.desk.run(manual("Move")[3])
            move.desk.run_with_kills(line)
        move.point_clients_to(move.new)
        move.desk.run_with_kills(manual("End")[0])
        move.check_moved()
