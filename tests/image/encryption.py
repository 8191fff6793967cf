"""make image-encryption: disk keys in a TPM, encrypted further disks, and the overlay on the kernel's WireGuard."""
import contextlib
import os
import subprocess
import sys
from pathlib import Path
from typing import Iterator

from lab.basics import ROOT, die_with_parent, need, wait_for
from lab.scenarios import expect, run, scenario

sys.path.append(f"{ROOT}/image/builder")
from boots import begins_with_luks  # noqa: E402
from guide import SETTINGS, Operator  # noqa: E402
from machine import Machine, Rack  # noqa: E402
from releases import command, release  # noqa: E402
from secure import PATIENT, administrator  # noqa: E402
from sites import DISKS, add_disk  # noqa: E402
from tap import own_network  # noqa: E402

MARKER = "a-text-that-nobody-else-may-read"


@contextlib.contextmanager
def running_with_tpm(machine: Machine, name: str) -> Iterator[None]:
    """Boots the machine with the TPM of that name, which is new at its first use."""
    state = machine.folder / name
    state.mkdir(exist_ok=True)
    (state / "socket").unlink(missing_ok=True)
    devices = machine.devices
    with subprocess.Popen([need("/usr/bin/swtpm", "swtpm"), "socket", "--tpm2", "--tpmstate", f"dir={state}",
                           "--ctrl", f"type=unixio,path={state}/socket"], preexec_fn=die_with_parent) as tpm:
        try:
            wait_for("swtpm to listen", (state / "socket").exists, 60)
            machine.devices = [*devices, "-chardev", f"socket,id=tpm,path={state}/socket",
                               "-tpmdev", "emulator,id=tpm0,chardev=tpm", "-device", "tpm-tis,tpmdev=tpm0"]
            machine.power_on()
            yield
        finally:
            machine.power_off()
            machine.devices = devices
            tpm.kill()


def holds_marker(disk: Path) -> bool:
    return subprocess.run(["grep", "-qaF", MARKER, disk], check=False).returncode == 0


@scenario
def tpm_opens_all_disks() -> None:
    with Rack() as rack:
        operator, machine = Operator(rack), rack.add(release("1.0"), "bios")
        secret, plain = (add_disk(machine, name, f"virtio-blk-pci,serial={name}") for name in ("SECRET", "PLAIN"))
        seed = operator.seed_single(machine, ".img", "disk.mount.secret=SECRET", "disk.mount.plain=PLAIN",
                                    "disk.encrypt=SECRET")
        (rack.folder / "data.key").write_text(os.urandom(16).hex())
        (rack.folder / "data.tpm").touch()
        command("mcopy", "-i", seed, rack.folder / "data.key", rack.folder / "data.tpm", "::")
        notes = f"/var/note {DISKS}/mount.secret/note {DISKS}/mount.plain/note"
        without_seed = list(machine.devices)

        machine.attach(seed, "seed")
        with running_with_tpm(machine, "first"):
            expect("the first boot", machine.see("cannot start|in slot")[0], "in slot")
            operator.healthy(machine)
            machine.shell(f"echo {MARKER} | tee {notes}; sync")
        expect("the data partition is encrypted", begins_with_luks(machine.disk), True)
        expect("the disks that show the text", [disk for disk in (secret, plain) if holds_marker(disk)], [plain])

        with_seed, machine.devices = machine.devices, without_seed
        with running_with_tpm(machine, "second"):
            machine.see("the TPM has no key for this boot.*attach the seed volume with data.key")
        machine.devices = with_seed
        with running_with_tpm(machine, "second"):
            machine.see("keeping a key of the data partition in the TPM")
            machine.booted()

        machine.devices = without_seed
        for _ in range(3):  # Each power cut counts towards the TPM's lockout, which swtpm begins after three.
            with running_with_tpm(machine, "second"):
                expect("a boot after a power cut", machine.see("cannot start|in slot")[0], "in slot")
        with running_with_tpm(machine, "second"):
            operator.healthy(machine)
            expect("the notes", machine.shell(f"cat {notes}").split(), [MARKER] * 3)
            machine.shell("paddock-slot reset")
            machine.type("reboot")
            machine.booted()
        expect("it is encrypted after a reset without the seed volume", begins_with_luks(machine.disk), True)


@scenario
def wireguard_of_the_kernel() -> None:
    image = release("1.0")
    with own_network(), administrator() as admin:
        admin.paddock("cluster", "create", "secrets")
        first, second = [admin.rack.add(image) for _ in range(2)]
        frames: list[bytes] = []
        admin.rack.stations.append(frames.append)
        for machine, more in ((first, [f"members={first.ip}"]), (second, ["role=worker", f"join={first.ip}"])):
            seed = machine.seed.with_suffix(".img")
            admin.paddock("image", "seed", seed, f"name={machine.name}", f"net.eth0.address={machine.ip}/24",
                          "run.map=false", "run.lb=false", *SETTINGS, *PATIENT, *more)
            machine.attach(seed, "seed")
            machine.power_on()
            machine.wait("health", lambda: "node.healthy" in machine.console())
        admin.log_in(first)
        admin.deploy(first, "web", cmd=f"echo {MARKER} >index.html; exec busybox httpd -f -p 8080",
                     networks=[{"mode": "container", "name": "dcos"}], constraints=[["hostname", "IS", second.ip]])
        app = admin.get(first, f"https://{first.ip}:9443/marathon/v2/apps/web")["app"]
        address = app["tasks"][0]["ipAddresses"][0]["ipAddress"]

        def is_readable() -> bool:
            frames.clear()
            first.wait("the page", lambda: MARKER in first.shell(f"curl -s -m 5 {address}:8080 || :"), 2)
            return any(MARKER.encode() in frame for frame in list(frames))
        expect("the page is readable on the wire", is_readable(), True)
        admin.until(first, "node", "settings", first.name, "network.overlay_encryption=true", "--no-wait")
        for machine in first, second:
            machine.wait("a handshake",
                         lambda: machine.shell("wg show all latest-handshakes | grep -v '\\s0$' || :"), 3)
        first.wait("a page that is not readable", lambda: not is_readable(), 2)
        expect("readable pages afterwards", [is_readable() for _ in range(3)], [False] * 3)
        first.shell("ip -d link | grep -w wireguard")


if __name__ == "__main__":
    sys.exit(run("image"))
