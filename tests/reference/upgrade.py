"""The reference cluster of 0.1.0 is upgraded in the order that the package prints, which keeps the secret files."""
import re
import sys
from pathlib import Path

from lab import reference_apps as apps
from lab import released
from lab.basics import ROOT
from lab.reference import ReferenceCluster, reference_cluster
from lab.scenarios import expect, run, scenario

FIRST_STEP = "systemctl try-restart paddock-agent"


def wait_healthy(cluster: ReferenceCluster) -> None:
    cluster.controls[0].wait_says("paddock cluster list | grep -c ' healthy$'", f"^{len(cluster.machines)}\n")


@scenario
def upgrade_from_the_last_release() -> None:
    version = Path(ROOT, "VERSION").read_text().strip()
    with reference_cluster(package=released.package()) as cluster:
        tasks = cluster.tasks()
        steps = [re.findall(r"(?m)^ +(systemctl .*\S)", machine.install_over(cluster.site.built_package))
                 for machine in cluster.machines]
        expect("the first step of each machine", {first for first, _ in steps}, {FIRST_STEP})
        expect("the manual has that step", FIRST_STEP in Path(ROOT, "docs/operations/upgrades.md").read_text(), True)
        for machine in cluster.machines:
            machine.run(FIRST_STEP)
        wait_healthy(cluster)
        cluster.check_secret_files()
        for machine, (_, restart_all) in zip(cluster.machines, steps):
            with machine.dns_restarts_first():
                machine.run(restart_all)
            machine.wait_says("paddock --version", version)
            wait_healthy(cluster)
            cluster.eventually(cluster.check_tasks)
            cluster.check_secret_files()
            if machine is cluster.machines[0]:
                machine.wait_says("paddock status", f"(?is)upgrad.*{version}")
        cluster.check()
        expect("tasks or processes that have ended or are new",
               {task for task in set(cluster.tasks()) ^ set(tasks) if not task.id.startswith(apps.JOB)}, set())
        expect("the store's client has its session", cluster.store.has_its_session(), True)
        expect("the old version is still listed", "0.1.0" in cluster.paddock("status"), False)


if __name__ == "__main__":
    sys.exit(run("reference"))
