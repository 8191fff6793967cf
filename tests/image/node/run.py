#!/usr/bin/python3
"""paddock-node and its commands, without an emulator (make node-check)."""
import base64
import gzip
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import health  # noqa: F401 (it adds its scenarios)
import settings  # noqa: F401 (it adds its scenarios)
from lab.basics import BUILD, need
from lab.collector import ZIPKIN, Sink
from lab.scenarios import expect, run, scenario
from machines import Machine, Site, new_site

MIB = 1 << 20


def found_cluster(site: Site, *keys: str) -> list[Machine]:
    founders = [site.add() for _ in range(3)]
    for machine in founders:
        machine.provision("role=control", "members=" + ",".join(m.ip for m in founders), *keys)
    for machine in founders:
        machine.wait_healthy()
    return founders


@scenario
def sources() -> None:
    with new_site() as site:
        seed = site.add().seed("members=127.0.77.1").read_bytes()
        site.paddock("image", "seed", "n1.cmdline", "name=n1", "address=127.0.77.1", "members=127.0.77.1")
        word = (site.folder / "n1.cmdline").read_bytes()
        expect("room for the kernel's other arguments", len(word) < 1700, True)
        text = base64.b64encode(seed)
        words = [b"paddock.seed=" + text[:101], b"paddock.seed=" + text[101:]]
        for path, content in {
            "proc/cmdline": b"quiet " + word + b" ro\n",
            "sys/firmware/dmi/entries/11-0/raw": b"\x0b\x05\x00\x0e\x02" + b"\0".join(words) + b"\0\0",
            "sys/firmware/qemu_fw_cfg/by_name/opt/paddock/seed/raw": seed,
            "volumes/SEED/node.conf": b"\xef\xbb\xbf" + seed.replace(b"\n", b" \r\n"),
            "volumes/seed/node.conf": seed,
            "volumes/cidata/user-data": seed,
            "efi/seed/node.conf": seed,
        }.items():
            machine = site.add()
            machine.write("volumes/CIDATA/user-data", b"#cloud-config\nusers: []\n")
            machine.write(path, content)
            machine.configure()
            expect(path, machine.read("etc/hostname"), "n1\n")
            expect("keys on the boot partition", (machine.root / "efi/seed/node.conf").exists(), False)
            flags = machine.root / "run/paddock-node"
            expect("the daemons' way to their flags", not flags.exists() or flags.stat().st_mode & 0o005 == 0o005, True)
        machine.write("volumes/SEED/node.conf", seed.replace(b"name=n1", b"name=other"))
        machine.configure()
        expect("the name after a second seed", machine.read("etc/hostname"), "n1\n")
        plain = subprocess.run([f"{BUILD}/paddock-node", "configure", f"--root={site.folder}"], capture_output=True)
        expect("on what is no appliance", (plain.returncode, b"nothing was changed" in plain.stderr), (2, True))


@scenario
def key_files() -> None:
    need("/usr/bin/ssh-keygen", "openssh-client")
    with new_site() as site:
        subprocess.run(["sh", "-ec", """
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout key -out cert
            openssl x509 -in cert -outform der -out der
            openssl pkey -in key -pubout | sed 's/$/\r/' >public
            openssl genpkey -algorithm ed25519 | openssl pkey -pubout -out ed25519
            ssh-keygen -i -m PKCS8 -f public >ssh
            ssh-keygen -e -f ssh >putty"""], cwd=site.folder, check=True, capture_output=True)
        seed = ("image", "seed", "n.conf", "name=n", "role=worker", "join=127.0.77.1")
        site.add().seed("members=127.0.77.1")
        site.paddock(*seed, "--update-key=cert", "--update-key=public", "--ssh-key=ssh")
        for option, cure in {"--update-key=key": "give the public one", "--update-key=der": "-inform der",
                             "--update-key=ed25519": "no RSA or EC key", "--update-key=ssh": "no RSA or EC key",
                             "--ssh-key=putty": "ssh-keygen -i", "--ssh-key=cert": "ssh-ed25519 AAAA"}.items():
            site.paddock(*seed, option, status=2, says=cure)


@scenario
def waiting_and_api() -> None:
    with new_site() as site:
        node = site.add()
        node.write("efi/seed/node.conf", b"nmae=n1\n")
        node.write("dev/tty0", b"")
        node.boot()
        code = node.wait_logged(r"line 1: unknown setting nmae; did you mean name[\s\S]*Code: (\S+)\n")[1]
        seed = node.seed(f"members={node.ip}")
        site.paddock("node", "adopt", node.api, seed, "--code", "AAAAA" * 4, status=3, says="--code")
        expect("the code on the screen", f"Code: {code}\n" in node.read("dev/tty0"), True)
        site.paddock("node", "adopt", node.api, seed, "--code", code.lower())
        node.wait_healthy()
        shown = f"Name: n1\nRole: both\nAddress: {node.api}\nHealth: healthy\n"
        site.wait("the health on the screen", lambda: shown in node.read("dev/tty0"))
        node.wait_logged(re.escape(shown))
        site.paddock("run", "--master", f"{node.ip}:{site.master_port}", "--", "echo", "a task ran", says="a task ran")
        site.paddock("node", "status", node.api, says=r"n1 +127.0.77.1 +both +leader +1 +good +healthy")
        site.paddock("node", "logs", node.api, "paddock-agent", "-n", 7, says="--lines 7 --unit paddock-agent")
        site.paddock("cluster", "update", site.bundle("2"), node.api, status=1, says="no quorum")
        site.paddock("node", "update", node.api, site.bundle("unsigned"), status=1, says="not signed")
        site.paddock("node", "update", node.api, seed, status=2, says="no update bundle")

        extension = site.folder / "tool.bundle"
        extension.write_text('{"version": "1", "extension": {"name": "tool"}}'.ljust(8192))
        site.paddock("node", "update", node.api, extension, status=2, says="paddock node extend")
        site.paddock("node", "extend", node.api, extension, says="in effect after")
        expect("the extension", node.read("slot/extension"), extension.read_text())
        site.paddock("node", "extend", node.api, "--remove", "a&b", status=2, says="name of an extension")
        site.paddock("node", "extend", node.api, "--remove", "tool")
        site.paddock("node", "extend", node.api, "--remove", "tool", status=1, says="No such file")

        for recovery_key in b"first", b"first", b"after a reset":
            node.write("var/lib/paddock/recovery.key", recovery_key)
            site.paddock("node", "status", node.api)
        expect("the saved recovery keys", {file.name: (file.read_bytes(), file.stat().st_mode & 0o777)
                                           for file in site.folder.glob("secrets/recovery-*")},
               {"recovery-n1.1.key": (b"first", 0o600), "recovery-n1.2.key": (b"after a reset", 0o600)})

        site.paddock("image", "seed", "x.conf", "--secrets=other", "name=x", f"address={node.ip}", f"members={node.ip}")
        shutil.copy(site.folder / "secrets/ca.pem", site.folder / "other")
        site.paddock("node", "reboot", node.api, "--secrets=other", status=3)
        shutil.copy(node.root / "etc/paddock/node/identity.pem", site.folder / "other/admin.pem")
        site.paddock("node", "reboot", node.api, "--secrets=other", status=4, says="does not allow")

        node.write("proc/cmdline", b"paddock.seed=c2VjcmV0\n")
        site.paddock("node", "support", node.api, "support.gz")
        support = gzip.decompress((site.folder / "support.gz").read_bytes()).decode()
        expect("log and secrets in the support bundle",
               [text in support for text in ("node.healthy", "c2VjcmV0", node.read("etc/paddock/cluster.key"))],
               [True, False, False])

        site.paddock("node", "settings", node.api, "shell=true", "name=n9", status=1, says="name is fixed")
        site.paddock("node", "settings", node.api, "services=store", "ntp=time.example")
        expect("settings", re.findall(r"^(?:ntp|shell)=.*", site.paddock("node", "settings", node.api), re.M),
               ["ntp=time.example"])
        site.paddock("node", "update", node.api, site.bundle("2"), says="runs 2")
        site.paddock("node", "update", node.api, site.bundle("2"), "--force", status=1, says="IMAGE_VERSION")
        site.paddock("cluster", "update", site.bundle("2"), node.api, status=1, says="IMAGE_VERSION")
        expect("time", node.read("etc/systemd/timesyncd.conf.d/seed.conf"), "[Time]\nNTP=time.example\n")

        site.paddock("node", "reset", node.api, status=2, says="(?s)the only control machine.*--yes")
        site.paddock("node", "reset", node.api, "--yes")
        node.wait_logged(r"path=/v1/reset[\s\S]*Code: ")


@scenario
def tracing_keys() -> None:
    with new_site() as site:
        sink, machine = Sink(), site.add()
        site.paddock("image", "seed", "n.conf", "name=n", "members=127.0.77.1", "trace.sample=5", status=2, says="5%")
        machine.provision(f"members={machine.ip}", f"trace.zipkin={sink.url}", "trace.sample=100%")
        machine.wait_healthy()

        def senders() -> set[str]:
            machine.status()
            return {span["localEndpoint"]["serviceName"] for body in sink.bodies[ZIPKIN] for span in json.loads(body)}
        wanted = {"paddock-node", "paddock-master", "paddock-agent", "paddock-marathon"}
        site.wait("spans of all daemons", lambda: senders() >= wanted, 0.5)
        sink.close()


@scenario
def replace() -> None:
    with new_site() as site:
        first, second, dead = found_cluster(site, "services=store")
        site.paddock("zk", "create", "/kept", "before", "--server", f"{dead.ip}:{site.store_port}")
        site.paddock("node", "reset", first.api, status=2, says="counts as a failed control machine")
        dead.power_off()
        site.paddock("node", "reset", first.api, status=2, says="The store would stop")
        heir = site.add()
        keys = ("role=control", "services=store", f"join={first.ip}", f"replace={dead.ip}")
        token = re.findall(r"token=.*", heir.seed(*keys).read_text())[0]
        heir.provision(*keys, "token=1.wrong")
        heir.wait_logged("the token was made for another")
        expect("members after a wrong token", first.status()["members"], {"1": first.ip, "2": second.ip, "3": dead.ip})
        site.paddock("node", "settings", heir.api, token)
        site.paddock("node", "reboot", heir.api)
        heir.wait_healthy()
        expect("members", heir.status()["members"], {"1": first.ip, "2": second.ip, "4": heir.ip})
        site.wait("the new line", lambda: "server.4=" in second.read("etc/paddock/store.cfg"))
        second.power_off()
        shutil.rmtree(second.root / "var")
        second.write("paddock-store@store.log", b"")
        second.provision("role=control", "services=store", f"join={heir.ip}")
        second.wait_healthy()
        second.wait_logged("node.joined number=2")
        site.wait("its vote", lambda: "raft.joined" in second.read("paddock-store@store.log"))
        for machine in first, second, heir:
            machine.power_off()
        second.boot()
        heir.boot()
        heir.wait_healthy()
        site.paddock("zk", "get", "/kept", "--server", f"{heir.ip}:{site.store_port}", says="^before")


@scenario
def reboot_that_fails_or_kills_systemctl() -> None:
    with new_site() as site:
        node = site.add()
        node.provision(f"members={node.ip}", "services=store")
        node.wait_healthy()

        def reboot_with(script: str) -> None:
            (node.root / "bin/systemctl").unlink()
            node.write("bin/systemctl", f'#!/bin/sh\n[ "$1" = reboot ] || exit 0\n{script}\n'.encode())
            (node.root / "bin/systemctl").chmod(0o755)
            site.paddock("node", "reboot", node.api, "--no-wait")

        reboot_with("echo refused; exit 1")
        node.wait_logged('node.reboot_failed output="refused')
        node.write("pid", b"self")
        reboot_with(f"printf $$ >{node.root}/pid; kill $$")
        site.wait("the end of systemctl", lambda: not Path("/proc", node.read("pid")).exists())
        expect("the node's state", node.status()["problem"], "rebooting")


@scenario
def cluster_update() -> None:
    with new_site() as site:
        controls = found_cluster(site, "services=master")
        worker = site.add()
        worker.provision("role=worker", f"join={controls[0].ip}")
        worker.wait_healthy()
        nodes = [machine.api for machine in site.machines]

        site.paddock("node", "settings", worker.api, "health.deadline=2s")
        site.paddock("cluster", "update", site.bundle("broken"), *nodes, status=1, says="went back to 1")
        expect("reboots for a bad version", site.reboots, [worker, worker])
        site.paddock("node", "status", worker.api, status=None, says="because broken failed or was damaged")

        site.reboots.clear()
        site.paddock("node", "settings", worker.api, "health.deadline=")
        bundle = site.bundle("2")
        site.paddock("cluster", "update", bundle, *nodes, says=r"draining[\s\S]*4 of 4 nodes run 2")
        site.paddock("cluster", "update", bundle, *nodes, says="^4 of 4 nodes run 2")
        expect("reboots", (site.reboots[0], len(site.reboots)), (worker, 4))
        expect("the bundle arrived whole", (worker.root / "slot/installed").read_bytes() == bundle.read_bytes(), True)
        site.paddock("run", "--master", f"{controls[0].ip}:{site.master_port}", "--", "echo", "ran", says="ran")

        master = f"--master={controls[0].ip}:{site.master_port}"
        site.paddock("drain", master, worker.ip)
        site.paddock("cluster", "update", site.bundle("3"), worker.api)
        site.paddock("agents", master, says="drained")

        # The drain of a node of 0.2.0 prints no document.
        (worker.root / "bin/paddock").unlink()
        (worker.root / "bin/paddock").write_text(f'#!/bin/sh\n"{BUILD}/paddock" "$@" | sed "/^{{/d"\n')
        (worker.root / "bin/paddock").chmod(0o755)
        site.paddock("cluster", "update", site.bundle("4"), worker.api, says="drain it again.*\n.*cannot wait")


@scenario
def flash() -> None:
    need("/usr/bin/mcopy", "mtools")
    need("/usr/bin/zstd", "zstd")
    with new_site() as site:
        def tool(*words: str) -> bytes:
            return subprocess.run(words, cwd=site.folder, check=True, stdout=subprocess.PIPE).stdout

        seed = site.add().seed("members=127.0.77.1")
        site.paddock("image", "seed", "seed.img", "--from", seed)
        expect("the volume's seed", tool("mtype", "-i", "seed.img", "::/node.conf"), seed.read_bytes())
        expect("its label", b"is SEED" in tool("mlabel", "-s", "-i", "seed.img", "::"), True)
        tool("mmd", "-i", "seed.img", "::/seed")
        header, root = b"EFI PART".ljust(512, b"\0"), os.urandom(MIB)
        front = (bytes(512) + header).ljust(MIB, b"\0") + (site.folder / "seed.img").read_bytes()
        (site.folder / "image.raw").write_bytes(front + root + header)
        (site.folder / "cut.raw").write_bytes(front)
        tool("zstd", "-q", "image.raw")
        disk = site.folder / "disk"
        disk.touch()
        site.paddock("image", "flash", disk, "image.raw", "--yes", status=2, says="too small")
        os.truncate(disk, 2048 * MIB)
        site.paddock("image", "flash", disk, "cut.raw", "--yes", status=2, says="no whole disk image")
        site.paddock("image", "flash", disk, "image.raw", status=2, says="--yes")
        with disk.open("rb", buffering=0) as f:
            expect("the disk after refusals", f.read(1024), bytes(1024))
            site.paddock("image", "flash", disk, "image.raw.zst", "--seed", seed, "--yes", says="read back")
            f.seek(len(front))
            expect("the root is on the disk", f.read(MIB) == root, True)
        site.paddock("image", "flash", "new.raw", "cut.raw", status=2, says="no whole disk image")
        site.paddock("image", "flash", "new.raw", "image.raw", says="a new file of 8")
        expect("the disk's seed", tool("mtype", "-i", "disk@@1M", "::/seed/node.conf"), seed.read_bytes())


if __name__ == "__main__":
    sys.exit(run("node"))
