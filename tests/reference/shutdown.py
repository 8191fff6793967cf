"""make reference-shutdown: tasks end gracefully when their machine shuts down, and when the package is removed."""
import subprocess
import sys

from lab import debian, released
from lab import reference_apps as apps
from lab.graceful import SAVER, check_clean_shutdowns, check_saved, deploy, deploy_database
from lab.machines import APT_INSTALL, Machine, dependencies, new_site
from lab.reference import tasks_on
from lab.scenarios import expect, run, scenario

ARCHIVES, LAST_PACKAGE = debian.archives(*dependencies(), "haproxy"), released.package(released.LAST)
SLOW_PAGE = ("mkdir cgi-bin; printf '#!/bin/sh\\necho; echo begun; sleep 5; echo ended' > cgi-bin/slow; "
             "chmod +x cgi-bin/slow")


@scenario
def reboots() -> None:
    with new_site() as site:
        machine, = site.cluster(1)
        deploy(machine, SAVER)
        deploy_database(machine)
        machine.reboot()
        check_saved(machine, 1)
        check_clean_shutdowns(machine, 1)

        tasks = tasks_on(machine)
        machine.run("systemctl restart paddock-agent paddock-tasks; systemctl stop paddock-agent")
        expect("the tasks without their agent", tasks_on(machine), tasks)
        machine.reboot()
        check_saved(machine, 2)
        check_clean_shutdowns(machine, 2)
        machine.wait_says("paddock status", "")


@scenario
def lab_ends_a_running_command() -> None:
    with new_site() as site:
        machine = site.add()
        with subprocess.Popen(machine.command("echo begun; exec sleep infinity"), stdout=subprocess.PIPE) as command:
            assert command.stdout is not None
            try:
                expect("the command's output", command.stdout.readline(), b"begun\n")
                machine.shut_down()
                site.wait("the command to end", lambda: command.poll() is not None)
            finally:
                command.kill()


@scenario
def task_leaves_the_balancer_first() -> None:
    with new_site() as site:
        control, = site.cluster(1)
        worker, web = site.add(), apps.web("shop", 1)
        worker.install()
        worker.join(control, "worker")
        control.run(f"paddock drain {control.ip}")
        deploy(control, {**web, "cmd": f"{SLOW_PAGE}; {web['cmd']}"})
        control.run(f"paddock drain --undo {control.ip}")
        curl = f"curl -fsSN -m 60 -H Host:{apps.host_of('shop')} {control.ip}"
        control.wait_says(curl, "shop")
        with subprocess.Popen(control.command(f"{curl}/cgi-bin/slow"), stdout=subprocess.PIPE, text=True) as request:
            assert request.stdout is not None
            expect("the first part of the answer", request.stdout.readline(), "begun\n")
            worker.shut_down()
            expect("the rest", request.stdout.read(), "ended\n")
        control.wait_says(curl, "shop")
        log = control.run("journalctl -o cat -u paddock-marathon -u paddock-master", says="agent.halt")
        expect(f"a task has failed in:\n{log}", "task.failed" in log, False)


@scenario
def reboot_completes_an_upgrade() -> None:
    with new_site() as site:
        site.package = LAST_PACKAGE
        machine, = site.cluster(1)
        deploy(machine, SAVER)
        (machine.root / "root/next.deb").write_bytes(site.built_package.read_bytes())
        machine.run(f"{APT_INSTALL} ./next.deb")
        machine.reboot()
        check_saved(machine, 1)


def add_repository(machine: Machine) -> None:
    directory = machine.root / "srv"
    subprocess.run(["cp", *ARCHIVES, directory], check=True)
    machine.write("/srv/Packages", subprocess.check_output(["dpkg-scanpackages", "."], cwd=directory, text=True))
    machine.write("/etc/apt/sources.list", "deb [trusted=yes] file:/srv ./\n")
    machine.run("apt-get update")


@scenario
def minimal_debian_from_installation_to_purge() -> None:
    """The machine has only what apt installs with the package, so a missing dependency shows."""
    with new_site() as site:
        machine = site.add(debian.minimal())
        add_repository(machine)
        machine.run(f"{APT_INSTALL} ./paddock_*.deb haproxy; paddock cluster init")
        deploy(machine, SAVER)
        machine.wait_says("paddock status", "")

        def network() -> str:
            return subprocess.check_output(["ip", "netns", "exec", machine.name, "sh", "-ec",
                                            "ip link; nft list tables"], text=True)

        expect("Paddock has a network", "paddock" in network(), True)
        machine.run("systemd-run --wait --pipe apt-get remove -y paddock")
        expect("the tasks", tasks_on(machine), [])
        check_saved(machine, 1, runs_again=False)
        expect(f"Paddock has a network in:\n{network()}", "paddock" in network(), False)
        machine.wait_says("! grep -s paddock /proc/[0-9]*/comm", "^$")
        machine.run("debconf-set-selections <<< 'paddock paddock/remove-data boolean true'; apt-get purge -y paddock")
        expect("what is left beside the disk's mount point", machine.run("find /var/lib -path '*/paddock?*'"), "")


if __name__ == "__main__":
    sys.exit(run("shutdown"))
