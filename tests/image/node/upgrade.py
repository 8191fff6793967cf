"""make node-upgrade-check: paddock cluster update between the last release's programs and today's, in folders."""
import json
import sys
from pathlib import Path

from lab import released
from lab.namespaces import own_network
from lab.scenarios import expect, run, scenario
from machines import Site, new_site

OLD = released.build(release=released.LAST)
START_SECONDS = 10  # A member needs longer to start than an update that does not wait needs to end.


def deploy_members(site: Site, events: Path) -> None:
    """Each member has a volume, and logs when it begins and ceases to serve."""
    site.folder.chmod(0o755)
    events.touch()
    events.chmod(0o666)  # A node runs tasks as nobody.
    command = (f"trap 'echo down >>{events}; exit' TERM; sleep {START_SECONDS}; echo up >>{events}; touch serves; "
               "sleep 100000 & wait")
    (site.folder / "members.json").write_text(json.dumps({
        "id": "/members", "cmd": command, "instances": 2, "cpus": 0.1, "mem": 32,
        "constraints": [["hostname", "UNIQUE"]],
        "healthChecks": [{"protocol": "COMMAND", "command": {"value": "test -e serves"}, "intervalSeconds": 1}],
        "container": {"type": "MESOS",
                      "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 8}}]}}))
    site.paddock("app", "deploy", "--min-uptime=0", "members.json")


@scenario
def update_waits_for_the_apps() -> None:
    """The control node stays old, and so does its scheduler."""
    with new_site() as site:
        site.builds = dict.fromkeys(("1", "3"), OLD)
        control, *workers = (site.add() for _ in range(3))
        control.provision("role=control", f"members={control.ip}")
        control.wait_healthy()
        for worker in workers:
            worker.provision("role=worker", f"join={control.ip}")
            worker.wait_healthy()
        nodes, events = [worker.api for worker in workers], site.folder / "events"
        site.env["PADDOCK_MASTER"] = master = f"{control.ip}:{site.master_port}"
        deploy_members(site, events)

        for bundle in site.bundle("2"), site.bundle("3", released.LAST):
            events.write_text("")
            site.paddock("cluster", "update", bundle, *nodes, says="2 of 2 nodes run")
            expect(f"the members during {bundle.name}", events.read_text().split(), ["down", "up"] * 2)
            expect("active agents", site.paddock("agents").count(" active "), 2)

        site.env["PADDOCK_MASTER"] = f"{workers[0].ip}:{site.master_port}"
        site.paddock("cluster", "update", site.bundle("4"), nodes[0], says="cannot wait for the apps.*PADDOCK_MASTER")
        site.env["PADDOCK_MASTER"] = master
        site.paddock("app", "rm", "/members")


if __name__ == "__main__":
    with own_network():
        sys.exit(run("node upgrade"))
