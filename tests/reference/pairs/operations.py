"""The columns of the grid. Each does what the manual says, and checks that its commands have had their effect."""
import contextlib
import itertools
import json
import re
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Callable, Iterator, Sequence

from lab.basics import assert_equal, wait_for
from lab.machines import PATIENCE_SECONDS, Machine
from lab.migration import Workstation, found_cluster
from lab.web import Json
from reference.pairs.cluster import Cluster, Refused, required
from reference.pairs.cures import cures_in
from reference.pairs.rule import Operation, Trial
from reference.pairs.visitor import visited_site
from reference.pairs.workload import BACKUPS, REPOSITORY, Workload
from reference.pairs.workloads import WORKLOADS

SIDES = "--source-context old --target-context new"
PHASE_SECONDS = 3 * PATIENCE_SECONDS  # One phase moves all volumes, one after the other.
CALL_OFF_SECONDS = 60  # A member must be able to stop in this time.
MIGRATION_SECONDS = 2 * PHASE_SECONDS


# ---- operations on one workload ----

def for_each(step: Callable[[Workload], object]) -> Callable[[Trial], None]:
    return lambda trial: trial.each(step)


@contextlib.contextmanager
def replacing_tasks(w: Workload) -> Iterator[None]:
    before = w.tasks()
    yield
    w.cluster.eventually(lambda: assert_equal("tasks that were not replaced", before.keys() & w.tasks(), set()))


def restart(w: Workload) -> None:
    with replacing_tasks(w):
        w.restart()


def update(w: Workload) -> None:
    before = w.definitions()
    w.release += 1
    with replacing_tasks(w):
        w.deploy()
    assert w.definitions() != before, "the definitions have changed"


def roll_back(w: Workload) -> None:
    before = w.definitions()
    update(w)
    with replacing_tasks(w):
        w.roll_back()
    w.release -= 1
    assert w.definitions() == before, "the definitions"


def scale(w: Workload) -> None:
    """Grows and shrinks. The restarts give an instance the chance to take the volume of the one that has gone."""
    before, volumes = w.tasks(), {volume["id"] for volume in w.volumes()}
    with contextlib.nullcontext() if w.is_replicated else w.exclusively():  # A second database is another database.
        for extra in (1, 0):
            w.scale(extra)
            w.cluster.eventually(lambda: assert_equal("the number of tasks", len(w.tasks()), len(before) + extra))
            if w.is_replicated:
                w.check_serves()
            if w.quorums:
                assert before.keys() - w.tasks() == set(), "members that the change of size has restarted"
    is_left = any(volume["id"] not in volumes and volume["state"] != "set aside" for volume in w.volumes())
    for _ in range(int(is_left) if w.is_replicated else 3):
        restart(w)
        w.check_serves()
    for added in {volume["id"] for volume in w.volumes()} - volumes:
        w.cluster.do(f"volume rm '{added}'")


def resize(w: Workload) -> None:
    tasks, sizes = w.tasks(), {app: fields.get("mem", 0) for app, fields in w.definitions().items()}
    for change, total in ((16, 16), (-16, 0)):
        w.resize(change)
        assert {fields["mem"] - sizes[app] for app, fields in w.definitions().items()} == {total}, "the added memory"
    assert w.tasks() == tasks, "the tasks"


def hosts(w: Workload, owner: str = "") -> set[str]:
    return {volume["host"] for volume in w.volumes() if owner in ("", volume["owner"])}


def move_volume(w: Workload, volume: Json, target: Machine) -> None:
    w.cluster.do(f"volume move '{volume['id']}' --to {target.ip}")
    assert target.name in hosts(w, volume["owner"]), f"{target.name} has the volume"
    w.cluster.eventually(lambda: assert_equal("the original is listed", volume["id"] in str(w.volumes()), False))


def move(w: Workload) -> None:
    for owner, volume in {volume["owner"]: volume for volume in w.volumes()}.items():
        move_volume(w, volume, next(machine for machine in w.cluster.machines if machine.name not in hosts(w, owner)))


def gather(w: Workload, machines: list[Machine]) -> None:
    """Moves the volumes to these machines, so that no pair depends on where the scheduler has put them. A machine
    gets only one volume of a replicated app."""
    for volume in w.volumes():
        free = [m for m in machines if not (w.is_replicated and m.name in hosts(w, volume["owner"]))]
        if free and volume["host"] not in [machine.name for machine in machines]:
            with required():
                move_volume(w, volume, free[w.serial % len(free)])


def undelete(w: Workload) -> None:
    def deleted() -> set[str]:
        return {volume["id"] for volume in w.cluster.listing("volume list --deleted")}

    volumes = [volume["id"] for volume in w.volumes()]
    w.remove()
    w.cluster.eventually(lambda: assert_equal("volumes not listed as deleted", set(volumes) - deleted(), set()))
    for volume in volumes:
        w.cluster.do(f"volume undelete '{volume}'")
    w.install()


# ---- backups ----

def run_scheduled_backup(c: Cluster) -> None:
    with ThreadPoolExecutor(1) as thread:
        backup = thread.submit(c.administer, "backups run")
        while wait([backup], timeout=2).not_done:  # The unit's timer would wait for up to two minutes.
            c.home.run("systemctl start paddock-node-backups.service")
        backup.result()


def back_up(trial: Trial) -> dict[Workload, set[int]]:
    """Has a control machine make a scheduled backup. Returns the records that the backup must have."""
    c, saved = trial.cluster, {w: set(w.acknowledged) for w in trial.remaining()}
    c.home.run(f"mkdir -p {REPOSITORY}")
    c.administer(f"backups schedule {BACKUPS} --no-volumes "
                 + " ".join(f"--volumes {w.group}" for w in saved if hosts(w)))
    run_scheduled_backup(c)
    c.eventually(lambda: c.administer("backups unschedule"))
    trial.each(Workload.check_serves)
    return saved


def restore_one(trial: Trial) -> None:
    def restore(w: Workload) -> None:
        with w.exclusively():
            later = w.cluster.answer_of(w.write_next)
            w.restore()
            if w.volumes():
                assert later in w.cluster.answer_of(w.lost_records), "a record from after the backup is gone"
            w.acknowledged = saved[w]

    saved = back_up(trial)
    trial.each(restore)


def restore_all(trial: Trial) -> None:
    """A restore overwrites no volume, so only znodes may go back to the backup."""
    saved = back_up(trial)
    trial.cluster.administer(f"backups restore {BACKUPS} --replace")
    for w in trial.remaining():
        if not w.volumes():
            with w.exclusively():
                w.acknowledged = saved[w]


def restore_on_new_machines(trial: Trial) -> None:
    c, saved = trial.cluster, back_up(trial)
    old, controls = c.machines, len(c.controls)
    new = [c.new_machine() for _ in old]
    shutil.copytree(c.home.root / REPOSITORY[1:], new[0].root / REPOSITORY[1:])
    with contextlib.ExitStack() as pauses:
        for w in trial.remaining():
            pauses.enter_context(w.exclusively())
            w.acknowledged = saved[w]
        for machine in old:
            c.destroy(machine)
        found_cluster(new, workers=len(new) - controls)
        c.controls, c.workers = new[:controls], new[controls:]
    c.administer(f"backups restore {BACKUPS}")
    trial.each(lambda w: w.trust_new_authority())


# ---- machines ----

def reboot(trial: Trial) -> None:
    for machine in trial.cluster.machines:
        machine.reboot()
        trial.cluster.wait_healthy()
        trial.each(Workload.check_serves)


def empty(trial: Trial, machine: Machine) -> None:
    trial.cluster.administer(f"drain --move-volumes {machine.ip}")
    trial.each(lambda w: assert_equal(f"its tasks on {machine.name}",
                                      [task for task, (host, _) in w.tasks().items() if host == machine.ip], []))


def drain(trial: Trial) -> None:
    worker = trial.cluster.workers[0]
    trial.each(lambda w: gather(w, [worker]))
    empty(trial, worker)
    trial.cluster.administer(f"drain --undo {worker.ip}")


def check_takes_writes(w: Workload) -> None:
    """A workload with a quorum goes on without one of its members."""
    if w.quorums:
        w.cluster.eventually(w.write_next)


def member_numbers(w: Workload) -> dict[str, dict[str, int]]:
    """Returns the apps that have several numbered members with volumes, each with its members' numbers by machine."""
    volumes = [volume for volume in w.volumes() if volume["state"] not in ("lost", "set aside")]
    return {app["id"]: own for app in w.apps() if app.get("numbered") and app["instances"] > 1
            if (own := {v["host"]: v["number"] for v in volumes
                        if v["owner"] == app["id"] and v.get("number", app["instances"]) < app["instances"]})}


def apps_on_both(w: Workload, pair: Sequence[Machine]) -> list[str]:
    return [app for app, numbers in member_numbers(w).items() if all(machine.name in numbers for machine in pair)]


def spread_over(w: Workload, pair: Sequence[Machine]) -> None:
    """Moves volumes until one of the workload's numbered apps has a member on each of the two machines."""
    if not member_numbers(w) or apps_on_both(w, pair):
        return
    app = min(member_numbers(w))
    for machine, other in itertools.permutations(pair):
        if machine.name not in hosts(w, app):
            own = [volume for volume in w.volumes() if volume["owner"] == app]
            with required():
                move_volume(w, min(own, key=lambda volume: volume["host"] == other.name), machine)
    w.check_serves()


def drain_with_downtime(c: Cluster, machine: Machine, wait_seconds: int) -> str:
    return c.administer(f"drain --allow-downtime --wait {wait_seconds}s {machine.ip}")


def drain_at_once(trial: Trial, pair: Sequence[Machine], has_members: bool) -> list[Machine]:
    """Returns the machines that are drained. Both drains are called off if each has stopped a member of another app."""
    with ThreadPoolExecutor(len(pair)) as threads:
        drains = {machine: threads.submit(drain_with_downtime, trial.cluster, machine, CALL_OFF_SECONDS)
                  for machine in pair}
    refusals = [error for one in drains.values() if (error := one.exception())]
    assert bool(refusals) == has_members, "a drain was called off"
    for refusal in refusals:
        if not (isinstance(refusal, Refused) and re.search(r"takes tasks again: .*waits for member \d", refusal.said)):
            raise AssertionError(f"the drain was not called off for a member: {refusal}")
    return [machine for machine, one in drains.items() if not one.exception()]


def drain_in_turn(trial: Trial, first: Machine, second: Machine) -> None:
    """With `first` drained, the drain of `second` names the stopped members, and goes on when those are back."""
    def check_held() -> None:
        services = c.scheduler("/availability")["services"]
        assert [app for app in awaited if "held" not in services[app]] == [], "apps that do not hold the drain"

    c = trial.cluster
    awaited = {app: member_numbers(w)[app][first.name] for w in trial.remaining()
               for app in apps_on_both(w, (first, second))}
    with ThreadPoolExecutor(1) as thread:
        waiting = thread.submit(drain_with_downtime, c, second, PATIENCE_SECONDS)
        c.eventually(check_held)
        trial.each(check_takes_writes)
        c.administer(f"drain --undo {first.ip}")
    named = re.findall(r"in (\S+), the drain of member \d+ waits for member (\d+)", waiting.result())
    assert {app: int(n) for app, n in named if app in awaited} == awaited, "the members that the drain has named"


def two_drains(trial: Trial) -> None:
    """The volumes stay, so each drain stops the members on its machine until it is undone."""
    c = trial.cluster
    pair = max(itertools.combinations(c.machines, 2),
               key=lambda two: sum(len(apps_on_both(w, two)) for w in trial.remaining()))
    trial.each(lambda w: spread_over(w, pair))
    has_members = any(member_numbers(w) for w in trial.remaining())
    drained = drain_at_once(trial, pair, has_members)
    if has_members:
        first, second = sorted(pair, key=lambda machine: machine not in drained)
        if not drained:
            drain_with_downtime(c, first, PATIENCE_SECONDS)
        drain_in_turn(trial, first, second)
        drained = [second]
    trial.each(lambda w: assert_equal("its tasks on drained machines", [
        task for task, (host, _) in w.tasks().items() if host in [machine.ip for machine in drained]], []))
    for machine in drained:
        c.administer(f"drain --undo {machine.ip}")


def replace_dead_worker(trial: Trial) -> None:
    c, worker = trial.cluster, trial.cluster.workers[0]
    trial.each(lambda w: gather(w, [worker]))
    only_copies = [w for w in trial.remaining() if hosts(w) == {worker.name}]
    c.destroy(worker)
    for w in trial.remaining():
        with w.exclusively():
            w.acknowledged -= w.acknowledged if w in only_copies else w.unreplicated
    trial.each(check_takes_writes)
    c.administer(f"cluster remove {worker.name} --yes")
    c.add("worker")


def on_worker(step: Callable[[Trial, Machine], None]) -> Callable[[Trial], None]:
    return lambda trial: on_machine(trial, trial.cluster.workers[0], step)


def on_control(step: Callable[[Trial, Machine], None]) -> Callable[[Trial], None]:
    return lambda trial: on_machine(trial, trial.cluster.controls[-1], step)


def on_machine(trial: Trial, machine: Machine, step: Callable[[Trial, Machine], None]) -> None:
    trial.each(lambda w: gather(w, [machine]))
    trial.each(Workload.check_serves)
    step(trial, machine)
    trial.cluster.wait_healthy()


def write_more(trial: Trial) -> None:
    trial.each(lambda w: trial.cluster.eventually(w.write_next))


def clone(trial: Trial, machine: Machine) -> None:
    """Somebody boots a copy at another address, and runs every command that might make it a member."""
    c, tasks = trial.cluster, {w: w.tasks() for w in trial.remaining()}
    copy = c.site.clone(machine)
    write_more(trial)
    copy.boot()
    copy.run("paddock cluster readdress", 1, f"a copy of {machine.name}")
    said = copy.run("paddock cluster leave --yes", 1, f"a copy of {machine.name}")
    copy.run(f"paddock {cures_in(said)[0]} --yes")
    c.destroy(copy)
    trial.each(lambda w: assert_equal("the tasks", w.tasks(), tasks[w]))


def revert(trial: Trial, machine: Machine) -> None:
    """Only a record whose only copy was written to the machine after the snapshot may be lost."""
    saved = {w: set(w.acknowledged) for w in trial.remaining() if machine.name in hosts(w)}
    snapshot = machine.snapshot()
    write_more(trial)
    machine.power_off()
    for w, earlier in saved.items():
        with w.exclusively():
            w.acknowledged -= (w.unreplicated if w.is_replicated else w.acknowledged) - earlier
    machine.revert(snapshot)


def reinstall(trial: Trial, machine: Machine) -> None:
    """The data disks outlive the system's disk, so they keep even what a workload such as WordPress never syncs."""
    c = trial.cluster
    machine.freeze()
    machine.disk.sync()
    machine.reinstall("agent", "store")
    c.prepare(machine)
    machine.install()
    token = c.administer(f"cluster token --quiet --role {'worker' if machine in c.workers else 'both'}").strip()
    join = f"paddock cluster join {c.controls[0].ip} --token {token}"
    machine.run(join, 1, f"(?s)data of the machine {machine.name}.*--keep-volumes")
    machine.run(f"{join} --keep-volumes")
    if machine in c.controls:
        c.administer("security erased")


def rotate_keys(trial: Trial) -> None:
    trial.cluster.administer("security rotate all --drop-clients")
    trial.each(lambda w: w.trust_new_authority())


def replace_controls(trial: Trial) -> None:
    c = trial.cluster
    for machine in list(c.controls):
        c.add("both")
        c.wait_healthy()
        empty(trial, machine)
        c.controls.remove(machine)
        c.administer(f"cluster remove {machine.name} --yes")
        c.destroy(machine)
        c.wait_healthy()
    rotate_keys(trial)


def recover_to_one(trial: Trial) -> None:
    """The control machines fail one after the other, so the survivor has every acknowledged write."""
    c = trial.cluster
    survivor, *first, last = c.controls
    trial.each(lambda w: gather(w, [survivor, *c.workers]))
    for w in trial.remaining():
        if hosts(w) & {machine.name for machine in (*first, last)}:  # It has more members than machines survive.
            with w.exclusively():
                w.acknowledged -= w.unreplicated
    for machine in first:
        c.destroy(machine)
        trial.each(lambda w: c.eventually(w.write_next))
    c.destroy(last)
    survivor.wait_says("paddock cluster recover || echo status $?", r"status 2\n$")  # It asks for the confirmation.
    c.administer("cluster recover --yes")
    rotate_keys(trial)


def recover(trial: Trial) -> None:
    controls = len(trial.cluster.controls)
    recover_to_one(trial)
    while len(trial.cluster.controls) < controls:
        trial.cluster.add("both")


@contextlib.contextmanager
def scheduled_backups(c: Cluster, upgrades: bool = False) -> Iterator[None]:
    """Requires that one schedule makes a backup before and after the block. It has no volumes, so it stops no task."""
    directory = f"{REPOSITORY}-lasting"
    repository = BACKUPS.replace(REPOSITORY, directory)
    c.home.run(f"mkdir -p {directory}")
    c.administer(f"backups schedule {repository}" + ("" if upgrades else " --no-volumes"))
    run_scheduled_backup(c)
    yield
    if upgrades:  # The last release lacks this option, and the changelog asks for the choice.
        c.administer(f"backups schedule {repository} --no-volumes")
    run_scheduled_backup(c)
    backups = json.loads(c.home.run(f"paddock backups list {repository} --json"))
    assert sum(each["complete"] for each in backups) >= 2, "there are backups from before and after"
    c.home.run(f"paddock backups verify {repository}")
    c.eventually(lambda: c.administer("backups unschedule"))


def upgrade(trial: Trial) -> None:
    """The last release holds a shared volume with an app called volumes-NAME. Only its task may end."""
    c = trial.cluster
    tasks = {w: {task: place for task, place in w.tasks().items() if "_volumes-" not in task}
             for w in trial.remaining()}
    c.site.package = c.site.built_package
    with scheduled_backups(c, upgrades=True):
        for machine in c.machines:
            machine.upgrade(c.site.package)
            c.wait_healthy()
            machine.run('[ "/proc/$(systemctl show -P MainPID paddock-agent)/exe" -ef /usr/bin/paddock-agent ]')
    trial.each(lambda w: c.eventually(lambda: assert_equal("the tasks", w.tasks(), tasks[w])))


# ---- migrations ----

def plan_migration(c: Cluster) -> tuple[Workstation, list[Machine]]:
    """Returns a workstation, which has the programs of the machines' package, and the machines of a new cluster."""
    new = [c.new_machine() for _ in c.machines]
    desk = Workstation(Path(tempfile.mkdtemp(dir=c.site.folder)), MIGRATION_SECONDS)
    subprocess.run(["dpkg-deb", "-x", c.site.package, desk.home / "package"], check=True)
    desk.env["PATH"] = f"{desk.home}/package/usr/bin:{desk.env['PATH']}"
    desk.log_in("new", new[0], found_cluster(new, workers=len(c.workers)))
    desk.log_in("old", c.home, c.site.password)
    try:
        desk.run(f"zk-migrate plan {SIDES}")
    except AssertionError as refusal:
        for machine in new:
            c.destroy(machine)
        raise Refused("zk-migrate plan", str(refusal)) from refusal
    return desk, new


def advance_to_hand_over(desk: Workstation) -> None:
    desk.run(f"zk-migrate start {SIDES} --lag-threshold=10s")
    for phase in range(2, 7):
        desk.run(f"zk-migrate advance --phase={phase} --confirm --timeout {PHASE_SECONDS}s")


def point_clients_to(c: Cluster, machines: list[Machine]) -> None:
    c.controls, c.workers = machines[:len(c.controls)], machines[len(c.controls):]


def switch_off(trial: Trial, old: list[Machine]) -> None:
    for machine in old:
        trial.cluster.destroy(machine)
    rotate_keys(trial)


def migrate(trial: Trial) -> None:
    c, old = trial.cluster, trial.cluster.machines
    desk, new = plan_migration(c)
    if any(w.row in PINNED for w in trial.remaining()):
        desk.run(f"zk-migrate run {SIDES} --settings=copy", 1, "not ready. A constraint ties .* clear the option")
    trial.each(lambda w: w.untie())
    with visited_site(c), ThreadPoolExecutor(1) as thread:
        move = thread.submit(desk.run, f"zk-migrate run {SIDES} --settings=copy --confirm "
                                       f"--replacement-wait {PATIENCE_SECONDS}s")
        wait_for("the drain", lambda: move.done() or desk.record().get("phase", 0) >= 5, MIGRATION_SECONDS, 2)
        point_clients_to(c, new)
        if refusal := move.exception():
            point_clients_to(c, old)
            raise Refused("zk-migrate run", str(refusal))
        switch_off(trial, old)


def migrate_and_go_back(trial: Trial) -> None:
    desk, new = plan_migration(trial.cluster)
    advance_to_hand_over(desk)
    trial.each(Workload.check_serves)
    desk.run("zk-migrate rollback --to-phase=0")
    for machine in new:
        trial.cluster.destroy(machine)


NO_SERVICE = {"zookeeper": "the client runs outside the cluster"}
NO_INSTANCES = {**NO_SERVICE, "job": "a job has no lasting instances"}
NO_VOLUME = {**NO_SERVICE, "job": "a job has no volume"}
PINNED = {"kubernetes": "the option kubernetes.host ties it to one machine"}

# The columns share a cluster in this order.
OPERATIONS = [
    Operation("restart", for_each(restart), senseless_for=NO_INSTANCES),
    Operation("update", for_each(update), senseless_for=NO_SERVICE),
    Operation("rollback", for_each(roll_back), senseless_for={**NO_SERVICE, "job": "a job has no earlier versions"}),
    Operation("broken-update", for_each(lambda w: w.deploy_broken()), tuple(w.row for w in WORKLOADS), NO_SERVICE),
    Operation("resize", for_each(resize), ("pod",), NO_INSTANCES),
    Operation("scale", for_each(scale), senseless_for={**NO_INSTANCES, **PINNED}),
    Operation("move", for_each(move), ("kubernetes",), NO_VOLUME),
    Operation("undelete", for_each(undelete), senseless_for=NO_VOLUME, stops_majority=True),
    Operation("restore-one", restore_one, senseless_for={"zookeeper": "only a whole restore has the znodes"},
              stops_majority=True),
    Operation("restore-all", restore_all, stops_majority=True),
    Operation("reboot", reboot),
    Operation("drain", drain, ("kubernetes",)),
    Operation("two-drains", two_drains, senseless_for=PINNED),
    Operation("clone-worker", on_worker(clone), senseless_for=PINNED),
    Operation("clone-control", on_control(clone), senseless_for=PINNED),
    Operation("revert-worker", on_worker(revert), senseless_for=PINNED),
    Operation("revert-control", on_control(revert), senseless_for=PINNED),
    Operation("reinstall-worker", on_worker(reinstall), senseless_for=PINNED),
    Operation("reinstall-control", on_control(reinstall), senseless_for=PINNED),
    Operation("rotate-keys", rotate_keys),
    Operation("migrate-back", migrate_and_go_back, senseless_for=PINNED),
    Operation("migrate", migrate, unties=True, debian_packages=("keepalived",)),
    Operation("replace-controls", replace_controls),
    Operation("restore-new", restore_on_new_machines, senseless_for=PINNED, stops_majority=True),
    Operation("recover", recover, leaves_lost_volumes=True, stops_majority=True),
    Operation("replace-worker", replace_dead_worker, senseless_for=PINNED, leaves_lost_volumes=True),
    Operation("upgrade", upgrade, begins_on_last_release=True),
]
