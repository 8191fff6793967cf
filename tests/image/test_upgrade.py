"""Three secure appliances of the last release are updated by the manual while clients write.

They run a Compose project and postgres-ha, and make scheduled backups. Here postgres-ha runs without a container
image, so both versions of the appliance get its programs by the builder's --overlay.
"""
import contextlib
import io
import json
import re
import subprocess
import sys
import tarfile
from pathlib import Path
from typing import Iterator, Optional

import pytest

from agent.container.images import Registry, logins
from image.machine import OUTSIDE, SECONDS, SLOWDOWN, Machine
from image.owner import ApplianceOwner, appliance_owner, step, wait_healthy
from image.records import WRITE_SECONDS, Records
from image.releases import FOLDER, command, key, with_default_version
from image.tap import OWN_IP
from image.test_database import APP, KEYS, REGISTRY_PORT, install
from lab import conda, debian, package_images, released, web
from lab.basics import BUILD, die_with_parent, wait_for
from lab.product_images import layer_from
from lab.record_servers import ASK_DATABASE, KEEP_RECORD, SERVER
from lab.reference_clients import FAILURES

pytestmark = [pytest.mark.soak, pytest.mark.needs("root", "staged-image", "last-release"), pytest.mark.alone,
              pytest.mark.environment(SLOWDOWN="3")]
PROJECT, PORT, FIRST_NOTES = "notes", 10100, 3
S3_PORT = 9000
BUCKET = f"http://{OWN_IP}:{S3_PORT}/backups"
REPOSITORY = f"s3:{BUCKET}/main --s3-credentials s3.conf --password-file backups.password"
POSTGRES = "/usr/lib/postgresql/15"


def postgres_overlay() -> Path:
    """Returns a directory with Debian's PostgreSQL and Patroni, whose /lib is below /usr like that of an appliance."""
    system = debian.minimal().plus("postgresql", "patroni", "python3-kazoo")
    programs = "postgres initdb pg_isready pg_ctl pg_controldata pg_basebackup pg_rewind pg_waldump".split()
    files = layer_from(system, *(f"{POSTGRES}/bin/{name}" for name in programs), "/usr/share/postgresql/15",
                       *(f"{POSTGRES}/lib/{name}.so" for name in ("plpgsql", "dict_snowball", "libpqwalreceiver")),
                       "/usr/bin/python3", "/usr/lib/python3*", "/usr/bin/setpriv", "/usr/bin/locale",
                       "/usr/lib/locale/C.utf8", "/usr/share/zoneinfo/UTC", left_out=package_images.UNUSED)
    overlay = FOLDER / "postgres"
    with tarfile.open(fileobj=io.BytesIO(files)) as archive:
        for member in archive:
            member.name = f"usr/{member.name.removeprefix('usr/')}"
            archive.extract(member, overlay)
    # The builder gives all files one date, after which Python would compile each module at each start.
    command(sys.executable, "-m", "compileall", "-qf", "--invalidation-mode=unchecked-hash", overlay)
    return overlay


@contextlib.contextmanager
def s3_server(owner: ApplianceOwner) -> Iterator[None]:
    (owner.home / "s3.conf").write_text("AWS_ACCESS_KEY_ID=test\nAWS_SECRET_ACCESS_KEY=test\n")
    (owner.home / "backups.password").write_text("a long enough passphrase\n")
    with subprocess.Popen([conda.program("moto_server", "moto"), "-H", OWN_IP, "-p", str(S3_PORT)],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent) as server:
        try:
            wait_for("the bucket", lambda: web.request("PUT", BUCKET, b"").status == 200, SECONDS, 1, FAILURES)
            yield
        finally:
            server.kill()


def boot(owner: ApplianceOwner, nodes: list[Machine], registry: Registry) -> None:
    source = f"{OUTSIDE}:{REGISTRY_PORT}"
    (owner.home / "logins").write_text(logins(source))
    addresses = " ".join(f"{node.name}@{node.ip}/24" for node in nodes)
    owner.paddock(f"cluster create {KEYS} --from emulator.conf --update-key {key().with_suffix('.pem')} {addresses} "
                  f"shell=true agent.docker_registry=http://{source} file.logins=@logins "
                  "agent.docker_config=/etc/paddock/files/logins")
    for node in nodes:
        node.servers[REGISTRY_PORT] = registry.host
        owner.flash_and_start(node, f"{KEYS}/seeds/{node.name}.conf")
    wait_healthy(*nodes)


class Notes(Records):
    """A Compose project, whose published service reaches the one with the volume by its name."""

    def __init__(self, owner: ApplianceOwner) -> None:
        super().__init__("notes", range(FIRST_NOTES))
        self.owner = owner

    def install(self) -> None:
        def service(handler: str, **keys: object) -> dict[str, object]:
            return {"image": "busybox", "command": ["sh", "-c", f"cd / && {SERVER}8080".replace("$", "$$")],
                    "environment": {"HANDLER": handler.replace("$", "$$"), "TOKEN": PROJECT}, "mem_limit": "32m",
                    "stop_grace_period": "1s", **keys}

        (self.owner.home / PROJECT).mkdir()
        (self.owner.home / PROJECT / "compose.yaml").write_text(json.dumps({
            "services": {"web": service(ASK_DATABASE, ports=[f"{PORT}:8080"], depends_on=["db"]),
                         "db": service(KEEP_RECORD, expose=[8080], volumes=["data:/data"])},
            "volumes": {"data": {"x-paddock": {"size": "32m"}}}}))
        step(self.owner.paddock(f"apply {PROJECT}"))
        for number in self.acknowledged:
            self.insist(f"?{number}")

    def ask(self, query: str) -> Optional[set[int]]:
        """Tries the balancer of each node. Returns None if none has given a whole answer."""
        for node in self.owner.rack.machines:
            with contextlib.suppress(*FAILURES):
                url = f"http://{node.ip}:{PORT}/cgi-bin/{PROJECT}{query}"
                words = web.request("GET", url, seconds=10 * SLOWDOWN).text.split()
                if words[-1:] == ["end"]:
                    return set(map(int, words[:-1]))
        return None

    def insist(self, query: str) -> set[int]:
        return wait_for("the notes", lambda: self.ask(query), SECONDS, WRITE_SECONDS)

    def write(self, number: int) -> bool:
        return number in (self.ask(f"?{number}") or ())

    def stored(self) -> set[int]:
        return self.insist("")


def check_backups(owner: ApplianceOwner) -> None:
    """The old schedule makes a partial backup. A new one, as the manual advises, makes a complete backup."""
    step(owner.paddock("backups run", status=1, says=f"partial, because the volumes of {APP} are not saved"))
    step(owner.paddock(f"backups schedule {REPOSITORY} --volumes / --exclude-volumes {APP}"))
    step(owner.paddock("backups run"))
    backups = json.loads(owner.run(f"paddock backups list {REPOSITORY} --json"))
    assert sum(each["complete"] for each in backups) >= 2, "there are complete backups from before and after"
    step(owner.run(f"paddock backups verify {REPOSITORY}"))


def test_upgrade_under_load() -> None:
    conda.package("moto")
    overlay, old_build = postgres_overlay(), released.build("image-staged")
    old, new = (with_default_version(build, "--overlay", overlay) for build in (old_build, Path(BUILD)))
    bundle = new.update
    with appliance_owner(old) as owner, s3_server(owner), contextlib.ExitStack() as cleanup:
        registry = Registry(str(owner.rack.folder))
        cleanup.callback(registry.daemon.kill)
        registry.push("busybox", Env=["PATH=/bin"])
        nodes = [owner.rack.add(old, "bios") for _ in range(3)]

        with owner.using(old_build):
            boot(owner, nodes, registry)
            database, notes = install(owner, "--set service.image="), Notes(owner)
            notes.install()
            step(owner.paddock(f"backups schedule {REPOSITORY} --volumes /{PROJECT}"))
            step(owner.paddock("backups run"))

        with database.taking_writes(), notes.taking_writes():
            step(owner.paddock(f"cluster update {bundle} {' '.join(node.ip for node in nodes)}",
                               says=f"3 of 3 nodes run {new.version}"))
        for node in nodes:
            assert re.findall(r"paddock: version (\S+)", node.console()) == [old.version, new.version], \
                f"the boots of {node.name}"
        database.check_standbys()
        database.check_none_is_lost()
        notes.check_none_is_lost()
        check_backups(owner)
        step(owner.until("status"))
