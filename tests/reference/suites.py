"""make reference-suites: the suites for containers, resources and oversubscription inside servers under QEMU.

They test the installed programs, with cgroups v2, AppArmor, swap and the server's own Docker Engine and CNI plugins.
SUITES=slack,containers:pod:parity runs only these suites, and after a colon only these scenarios.
"""
import os
import subprocess
import sys

from lab import debian
from lab.basics import ROOT
from lab.machines import new_site
from lab.scenarios import expect, run, scenario
from lab.virtual import Server, chosen_disks, new_server

DISKS = chosen_disks(debian_12=debian.DEBIAN_12, debian_13=debian.DEBIAN_13)
SUITES = {"containers": "agent/container/check.py", "slack": "agent/slack.py",
          "resources": "agent/container/resources.py"}
FILES = ("tests/lab", "tests/agent", "examples/apps", "VERSION")
CHECKOUT = "/opt/checkout"
SUITE_SECONDS = 3 * 3600


def copy_tests(server: Server) -> None:
    server.feed(f"mkdir -p {CHECKOUT}; tar -C {CHECKOUT} -x",
                subprocess.check_output(["tar", "-C", ROOT, "-c", *FILES]))


def passes(server: Server, choice: str) -> bool:
    """Debian 13 keeps /tmp in memory, where an agent's work directory would not be."""
    suite, *only = choice.split(":")
    print(f"      {suite} on Linux {server.run('uname -r')}", end="", flush=True)
    server.run(f"echo {int(suite == 'resources')} > /sys/devices/system/cpu/cpu1/online")  # for pinned CPUs
    script = (f"cd {CHECKOUT}; O={server.prefix}/bin TMPDIR=/var/tmp PYTHONPATH=$PWD/tests ONLY={','.join(only)} "
              f"python3 -u tests/{SUITES[suite]} 2>&1 | sed -u 's/^/      /'")
    return subprocess.call(server.command(script), stdin=subprocess.DEVNULL, timeout=SUITE_SECONDS) == 0


def run_suites(release: str) -> None:
    choices = os.environ["SUITES"].split(",") if os.environ.get("SUITES") else list(SUITES)
    with new_site() as site, new_server(site, DISKS[release]) as server:
        server.install()
        copy_tests(server)
        expect("the suites that failed", [choice for choice in choices if not passes(server, choice)], [])


@scenario
def debian_12() -> None:
    run_suites(debian.DEBIAN_12)


@scenario
def debian_13() -> None:
    run_suites(debian.DEBIAN_13)


if __name__ == "__main__":
    sys.exit(run("suites on servers"))
