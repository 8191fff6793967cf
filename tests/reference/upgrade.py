"""The reference cluster of the last release is upgraded one machine at a time, as the manual says."""
import sys
from pathlib import Path

from lab import released
from lab.basics import ROOT
from lab.reference import reference_cluster
from lab.scenarios import expect, run, scenario


@scenario
def upgrade_from_the_last_release() -> None:
    version = Path(ROOT, "VERSION").read_text().strip()
    with reference_cluster(package=released.package()) as cluster:
        tasks = cluster.tasks()
        for machine in cluster.machines:
            machine.upgrade(cluster.site.built_package)
            machine.wait_says("paddock --version", version)
            cluster.controls[0].wait_says("paddock cluster list | grep -c ' healthy$'", f"^{len(cluster.machines)}\n")
            if machine is cluster.machines[0]:
                machine.wait_says("paddock status", f"(?is)upgrad.*{version}")
        cluster.eventually(cluster.check_secret_files)  # The old agents exchange them at each change of the leader.
        cluster.check()
        expect("the tasks and their processes", cluster.tasks(), tasks)
        expect("the store's client has its session", cluster.store.has_its_session(), True)
        expect("the old version is still listed", "0.1.0" in cluster.paddock("status"), False)


if __name__ == "__main__":
    sys.exit(run("reference"))
