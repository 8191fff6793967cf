"""Each way in which a hypervisor hands over a seed, on the disks that machines have."""
import contextlib
from typing import Iterator

from guide import Operator
from lab.basics import need
from lab.scenarios import expect, scenario
from machine import Machine, Rack
from releases import SHELL_ONLY, command, release


@contextlib.contextmanager
def seeded(*controller: str, variant: str = "vm") -> Iterator[tuple[Operator, Machine]]:
    """The block attaches a seed; the machine must then boot and take its name from it."""
    with Rack() as rack:
        machine = rack.add(release("1.0", SHELL_ONLY, variant=variant))
        machine.controller = list(controller)
        yield Operator(rack), machine
        machine.power_on()
        expect("its name", machine.shell("systemctl start paddock-configure && cat /etc/hostname"), machine.name)
        expect("its watchdog", machine.shell("cat /sys/class/watchdog/watchdog0/identity"),
               "iTCO_wdt" if variant == "metal" else "Software Watchdog")


def attach_iso(operator: Operator, machine: Machine, label: str, name: str, drive: str) -> None:
    iso = machine.seed.with_suffix(".iso")
    command(need("/usr/bin/genisoimage", "genisoimage"), "-o", iso, "-V", label, "-J", "-r", "-graft-points",
            f"{name}={operator.seed_single(machine, '.conf')}")
    machine.devices += ["-drive", f"if=none,id=seed,media=cdrom,file={iso}", "-device", f"{drive},drive=seed"]


@scenario
def seed_cmdline_nvme() -> None:
    with seeded("nvme,serial=disk") as (operator, machine):
        machine.arguments = command(*operator.env, "sh", "-ec", (
            f"paddock image seed {machine.seed}.cmdline name={machine.name} address={machine.ip} "
            f"members={machine.ip} >&2; cat {machine.seed}.cmdline")).strip()


@scenario
def seed_smbios_pvscsi() -> None:
    with seeded("pvscsi", "scsi-hd") as (operator, machine):
        machine.devices += ["-smbios", f"type=11,path={operator.seed_single(machine, '.cmdline')}"]


@scenario
def seed_fw_cfg_ide() -> None:
    with seeded("piix3-ide,id=ide", "ide-hd,bus=ide.0") as (operator, machine):
        machine.devices += ["-fw_cfg", f"opt/paddock/seed,file={operator.seed_single(machine, '.conf')}"]


@scenario
def seed_cidata_scsi() -> None:
    with seeded("virtio-scsi-pci", "scsi-hd") as (operator, machine):
        attach_iso(operator, machine, "cidata", "user-data", "scsi-cd")


@scenario
def seed_iso_sata() -> None:
    with seeded("ahci,id=sata", "ide-hd,bus=sata.0", variant="metal") as (operator, machine):
        attach_iso(operator, machine, "SEED", "node.conf", "ide-cd,bus=sata.1")
