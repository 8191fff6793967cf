"""The page docs/start/three-stores.md, from the owner's machine. It uses the nodes only through the network.

`follow_page` takes a function that brings up one machine for each seed, so packaged machines and booted appliances
can both serve. This process must reach their addresses directly.
"""
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Callable

from kazoo.exceptions import NoAuthError
from kazoo.security import make_acl

from lab import web
from lab.basics import BUILD, wait_for
from lab.ensemble import jars
from lab.machines import PATIENCE_SECONDS, printed
from lab.secure import tls_context
from lab.web import Json
from store.owners.company import Company
from store.owners.store_sessions import refused, session, word

JARS = ("curator-framework", "curator-client", "zookeeper", "zookeeper-jute", "guava", "slf4j-api", "slf4j-simple",
        "netty-handler", "netty-codec", "netty-buffer", "netty-common", "netty-transport", "netty-resolver",
        "netty-transport-native-epoll", "netty-transport-native-unix-common")
PARTITION_SECONDS = 8  # A consistency test of this length causes one partition and no other fault.


class Owner:
    def __init__(self, home: Path) -> None:
        self.home = home
        self.ca, self.shop = str(home / "shop/ca.pem"), str(home / "shop/client.pem")

    def attempt(self, line: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([f"{BUILD}/paddock", *line.split(), "--timeout=60s"], cwd=self.home, text=True,
                              env={"HOME": str(self.home), "PATH": os.environ["PATH"]}, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=6 * PATIENCE_SECONDS)

    def paddock(self, line: str, status: int = 0, says: str = "") -> str:
        done = self.attempt(line)
        if done.returncode != status or not re.search(says, done.stdout):
            raise AssertionError(
                f"paddock {line}: status {done.returncode}, want {status} and {says!r}:\n{done.stdout}")
        return done.stdout

    def wait_healthy(self) -> None:
        for line in ("node status", "status"):
            wait_for(f"paddock {line}", lambda: self.attempt(line).returncode == 0, PATIENCE_SECONDS, 5)


def serve_clients(owner: Owner, servers: str) -> None:
    said = owner.paddock("client add shop", says=re.escape(servers))
    with session(servers, owner.ca, owner.shop) as zk:
        zk.create("/shop", b"open", acl=[make_acl("x509", printed(said, r"x509:(\S+)"), all=True)])
        with refused("a daemon's path", NoAuthError):
            zk.get("/paddock/trust")
    java = subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", jars(*JARS),
                           str(Path(__file__).with_name("Certified.java")), "shop/client.properties", servers, "/shop"],
                          cwd=owner.home, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert java.stdout == "read open\n", f"Curator: {java.stderr[-2000:]}"
    owner.paddock(f"zk ls / --server {servers} --tls --ca {owner.ca}", status=4)
    owner.paddock("client add shop", status=2, says="exists")
    owner.paddock("client list", says=r"shop .* valid")


def monitor_and_name(owner: Owner, host: str, company: Company) -> None:
    tls = tls_context(owner.ca, owner.shop)
    assert web.request("GET", f"https://{host}:7000/metrics", tls=tls).status == 200, "metrics"
    with refused("an application at the node's API", OSError):
        web.request("GET", f"https://{host}:7443/v1/status", tls=tls)
    assert "zk_znode_count" in word(f"{host}:2281", "mntr", owner.ca, owner.shop, "zk.example.com"), "mntr"
    assert word(f"{host}:2181", "ruok", company.ca) == "imok", "the company's certificate"
    owner.paddock(f"node settings {host} store.sslQuorum=true", status=1, says="does not suit a secure cluster")
    owner.paddock(f"node settings {host} tls.names=new.example.com")
    wait_for("the new name", lambda: word(f"{host}:2281", "ruok", owner.ca, name="new.example.com"), step=0.5)


def revoke(owner: Owner, servers: str) -> None:
    owner.paddock("client add other")
    with session(servers, owner.ca, owner.shop) as zk:
        owner.paddock("client revoke shop", says="of shop is revoked")
        for server in servers.split(","):
            wait_for(f"{server} to refuse", lambda: not word(server, "ruok", owner.ca, owner.shop), step=0.2)
            assert word(server, "ruok", owner.ca, str(owner.home / "other/client.pem")) == "imok", "another client"
        wait_for("the open connection to close", lambda: not zk.connected)
    owner.paddock("client revoke shop", status=1, says="no client certificate")


def verdict_with_faults(owner: Owner, kind: str, count: int, seconds: int, load: str) -> Json:
    """Lengthens the test until it holds `count` faults, since one may take all its time. Every run must be valid."""
    for length in seconds, 2 * seconds, 4 * seconds:
        owner.paddock(f"consistency --{kind} --yes --time={length}s {load} --out={kind}-{length}",
                      says="(?m)^valid: .* by Paddock's promises")
        verdict: Json = json.loads((owner.home / f"{kind}-{length}/verdict.json").read_text())
        if len(verdict["faults"]) >= count:
            break
    return verdict


def follow_page(home: Path, nodes: list[str], boot: Callable[[list[Path]], None], faults: set[str],
                seconds: int = 12, load: str = "") -> None:
    """`nodes` are the addresses for `cluster create`, and then its options. A test with `load` must cause `faults`."""
    owner, company, host = Owner(home), Company(home), nodes[0].partition("/")[0]
    create = (f"cluster create paddock-secrets --store-only {' '.join(nodes)} store.paddock.knownClientsOnly=true "
              "tls.names=zk.example.com store.ssl.keyStore.location=/etc/paddock/files/zk.pem")
    owner.paddock(create, status=2, says="file.zk.pem=@FILE")
    create += f" file.zk.pem=@{company.issue('zk', '/CN=zk', f'IP:{host}')}"
    owner.paddock(f"{create} {nodes[0]}", status=2, says="different IP addresses")
    said = owner.paddock(create)
    servers = printed(said, r"with TLS it is (\S+)")
    boot([home / seed for seed in re.findall(r"--seed (\S+)", said)])
    owner.wait_healthy()
    serve_clients(owner, servers)
    monitor_and_name(owner, host, company)
    (home / "passphrase").write_text("a long passphrase")
    owner.paddock("backup zk.backup --password-file passphrase", says="znode")
    revoke(owner, servers)
    owner.paddock("consistency --faults", status=2, says="--yes")
    verdict = verdict_with_faults(owner, "faults", len(faults), seconds, load)
    assert {fault["name"] for fault in verdict["faults"]} == faults, "the faults"
    leaders = [name for name, states in verdict["states"].items() if any(s["state"] == "leader" for s in states)]
    assert len(leaders) > 1, f"more than one leader in {leaders}"
    if "reboot" not in faults:  # The command asks for the states twice a second, and a restart can take less time.
        verdict = verdict_with_faults(owner, "hard-faults", 1, PARTITION_SECONDS, load)
    seen = {s["state"] for states in verdict["states"].values() for s in states}
    assert seen & {"down", "electing"}, f"a server that does not serve in {seen}"
    owner.wait_healthy()
