"""make reference-guards: the promises of SECURITY.md. It also runs the scenarios in promises/."""
import importlib
import json
import re
import sys
from pathlib import Path

from lab import reference_apps as apps
from lab.machines import Machine
from lab.reference import ReferenceCluster
from lab.scenarios import expect, run, scenario
from promises import CLEANUP, SMALL, deployed, shared_cluster

LIMITS = ["CapBnd", "Seccomp_filters"]
GUARDED = {"id": "/shop/guarded", "cmd": "echo hi >index.html; exec busybox httpd -f -p 8000", **SMALL,
           "networks": [{"mode": "container", "name": "dcos"}], "networkPolicy": {"from": []},
           "container": {"type": "MESOS", "portMappings": [{"containerPort": 8000}]},
           "labels": {"DCOS_SERVICE_NAME": "guarded", "DCOS_SERVICE_PORT_INDEX": "0"}}


def restrictions_of(machine: Machine, unit: str) -> list[str]:
    """Names the limits that the unit has beyond those of the machine, which is a container."""
    both = machine.run(f"cat /proc/1/status /proc/$(systemctl show -P MainPID paddock-{unit})/status")
    return [name for name in LIMITS if len(set(re.findall(f"{name}:.*", both))) == 2]


def check_units(cluster: ReferenceCluster, machine: Machine) -> None:
    for unit in "net", "probe", "dns", "lb", "node":
        expect(f"the limits of paddock-{unit}", restrictions_of(machine, unit), LIMITS)
    machine.wait_says(cluster.command("map"), "shop/web")


def check_policy(cluster: ReferenceCluster, machine: Machine) -> None:
    address = cluster.api("/marathon/v2/apps/shop/guarded/tasks")["tasks"][0]["ipAddresses"][0]["ipAddress"]
    fetch = f"curl -sS -m 3 http://{address}:8000/"
    machine.wait_says(fetch, "hi")
    task = cluster.tasks("/blog/outside")[0].id
    machine.run(f"paddock exec {task} -- {fetch}", says="timed out", status=28)
    cluster.paddock("net check /blog/outside /shop/guarded:8000", status=1, says="blocks /blog/outside")
    cluster.paddock("net check /shop/guarded /shop/guarded:8000")


def check_pages(cluster: ReferenceCluster, machine: Machine) -> None:
    user = apps.TEAMS["shop"]
    page = f"curl -sik -u {user}:{apps.password_of(user)} https://{machine.ip}"
    machine.wait_says(f"{page}:9443/service/guarded/ -H 'Accept: text/html'", "Content-Security-Policy: sandbox")
    machine.run(f"{page}:9444/service/guarded/", says="HTTP/1.1 403")
    said = cluster.paddock("security check", says="between teams")
    expect("a shared origin is named", "groups_share_pages" in said, False)


def check_large_bodies_at_the_node(machine: Machine) -> None:
    node = f"https://{machine.ip}:7443"
    document = machine.run(f"curl -fsSk --cert /var/lib/paddock/security/admin/identity.pem {node}/openapi.json")
    for path, operations in json.loads(document)["paths"].items():
        for method in operations:
            machine.run(f"curl -sigk -m 60 -X {method.upper()} -H 'Content-Length: 30000000' -d x '{node}{path}'",
                        says="HTTP/1.1 4")


@scenario
def teams_stay_apart() -> None:
    cluster = shared_cluster()
    machine = cluster.controls[0]
    here = {"constraints": [["hostname", "IS", machine.ip]]}
    check_units(cluster, machine)
    with deployed({**GUARDED, **here}, {"id": "/blog/outside", "cmd": "exec sleep 6000", **here}):
        check_policy(cluster, machine)
        check_pages(cluster, machine)
    check_large_bodies_at_the_node(machine)
    greedy = {"id": "/blog/greedy", "cmd": "true", "role": "blog", "resourceLimits": {"mem": "unlimited"}}
    cluster.paddock("app deploy -", "blog", json.dumps(greedy), status=4, says="extraMemory")
    cluster.paddock(f"node settings {machine.name} probe.host_shell=true --no-trial")
    machine.wait_says("nsenter -m -t $(systemctl show -P MainPID paddock-probe) touch /etc && echo free", "free")
    expect("the limits of a probe with a shell", restrictions_of(machine, "probe"), [])
    cluster.paddock(f"node settings {machine.name} probe.host_shell= --no-trial")


if __name__ == "__main__":
    for file in sorted(Path(__file__).parent.glob("promises/[a-z]*.py")):
        importlib.import_module(f"promises.{file.stem}")
    with CLEANUP:
        status = run("guards")
    sys.exit(status)
