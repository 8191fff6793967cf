"""make reference-servers: the package on a Debian 12 server and the archive on a Debian 13 server, under QEMU."""
import sys

from lab import debian
from lab.graceful import SAVER, check_clean_shutdowns, check_saved, deploy, deploy_database
from lab.machines import new_site
from lab.scenarios import expect, run, scenario
from lab.virtual import Server, chosen_disks, new_server

DISKS = chosen_disks(debian_12=debian.DEBIAN_12, debian_13=debian.DEBIAN_13)


def set_up(server: Server, kernel: str) -> None:
    server.run("uname -r; stat -fc %T /sys/fs/cgroup; aa-enabled; swapon --noheadings",
               says=rf"^{kernel}\..*\ncgroup2fs\nYes\n/swap")
    server.install()
    server.run("paddock cluster init")
    deploy(server, SAVER)


def check_docker(server: Server) -> None:
    server.run("systemctl start docker; curl -fsS --unix-socket /run/docker.sock localhost/info",
               says='"CgroupDriver":"systemd"')


@scenario
def debian_12() -> None:
    with new_site() as site, new_server(site, DISKS[debian.DEBIAN_12]) as server:
        set_up(server, r"6\.1")
        deploy_database(server)
        server.reboot()
        check_clean_shutdowns(server, 1)
        check_saved(server, 1)
        print("      PostgreSQL has shut down cleanly at systemctl reboot", flush=True)
        server.press_power_button()
        server.boot()
        check_clean_shutdowns(server, 2)
        check_saved(server, 2)
        print("      PostgreSQL has shut down cleanly at the power button", flush=True)
        check_docker(server)


@scenario
def debian_13() -> None:
    with new_site() as site, new_server(site, DISKS[debian.DEBIAN_13]) as server:
        set_up(server, r"6\.12")
        server.run("systemctl stop paddock-agent")
        server.reboot()
        check_saved(server, 1)
        server.run("archive/install --remove")
        check_saved(server, 2, runs_again=False)
        expect("what is left", server.run("(ps -e -o comm; ip link; nft list tables) | sed -n /paddock/p"), "")
        check_docker(server)


if __name__ == "__main__":
    sys.exit(run("servers"))
