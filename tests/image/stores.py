"""Three booted appliances in place of ZooKeeper, by docs/start/three-stores.md: make image-stores."""
import json
import sys
from pathlib import Path
from typing import Any, ContextManager

from lab.basics import ROOT
from lab.scenarios import expect, run, scenario
from owner import ApplianceOwner, appliance_owner, wait_healthy  # it extends sys.path

from machine import Machine
from releases import key, release

sys.path.append(f"{ROOT}/tests/store/owners")
from in_place_of_zookeeper import follow_page  # noqa: E402
from store_sessions import session, word  # noqa: E402

KEYS = "paddock-secrets"
KEYS_ARE_KNOWN = "(?s)1 thing needs a look.*paddock security rotate all"
CLIENT = "other"  # follow_page leaves this certificate valid


def files_of(owner: ApplianceOwner, client: str) -> tuple[str, str]:
    return str(owner.home / client / "ca.pem"), str(owner.home / client / "client.pem")


def session_at(owner: ApplianceOwner, node: Machine, client: str = CLIENT) -> ContextManager[Any]:
    opened: ContextManager[Any] = session(f"{node.ip}:2281", *files_of(owner, client))
    return opened


def set_up(owner: ApplianceOwner, nodes: list[Machine]) -> None:
    def boot(seeds: list[Path]) -> None:
        for node, seed in zip(nodes, seeds):
            owner.flash_and_start(node, seed)
        wait_healthy(*nodes)

    options = ["--from=emulator.conf", f"--update-key={key().with_suffix('.pem')}"]
    follow_page(owner.home, [*(f"{node.ip}/24" for node in nodes), *options], boot, {"restart", "reboot"},
                "--time=2m --rate=10 --workload=register,set,lock")
    owner.paddock("node logs n1 store", says="paddock-store")


def update(owner: ApplianceOwner, nodes: list[Machine], bundle: Path) -> None:
    with session_at(owner, nodes[0]) as zk:
        zk.create("/kept/before-the-update", makepath=True)
    owner.paddock(f"cluster update {bundle}")
    for node in nodes:
        slot = json.loads(owner.until(f"node status {node.ip} --json"))["slot"]
        expect(f"the system of {node.name}", (slot["version"], slot["state"]), ("1.1", "good"))
    owner.until("status")


def recover(owner: ApplianceOwner, nodes: list[Machine]) -> None:
    survivor, second, third = nodes
    owner.paddock("cluster recover n1 --yes", 1, "has its majority")
    third.power_off()
    second.power_off()
    owner.until("status", 3, "paddock cluster recover")
    owner.until("cluster recover n1", 2, "confirm with --yes")
    owner.paddock("cluster recover n1 --yes", says="is running again")
    with session_at(owner, survivor) as zk:
        zk.create("/kept/after-the-recovery")
    owner.until("status", 1, KEYS_ARE_KNOWN)


def let_lost_nodes_return(owner: ApplianceOwner, nodes: list[Machine]) -> None:
    """Together they are a majority of the former cluster, and applications still have their addresses."""
    survivor, *lost = nodes

    def serves(node: Machine) -> bool:
        try:
            return "Mode: " in word(f"{node.ip}:2281", "srvr", *files_of(owner, CLIENT))
        except OSError:
            return False

    def both_know() -> bool:
        expect("lost nodes that serve clients", [node.name for node in lost if serves(node)], [])
        return all("node.removed" in node.console() for node in lost)

    for node in lost:
        node.power_on()
        node.monitor("set_link rack off")  # A real link often comes up later than the node's daemon.
    for node in lost:
        node.see("Health: store")
    for node in lost:
        node.monitor("set_link rack on")
    survivor.wait("the lost nodes to learn of their removal", both_know, 1)
    with session_at(owner, survivor) as zk:
        expect("the znodes", sorted(zk.get_children("/kept")), ["after-the-recovery", "before-the-update"])
    expect("the machines", owner.listed_machines(KEYS), ["n1"])
    owner.until("status", 1, KEYS_ARE_KNOWN)
    expect("they stay removed", both_know(), True)


def restore(owner: ApplianceOwner) -> None:
    node = owner.start_cluster("next-keys", "--store-only")
    wait_healthy(node)
    owner.until("status")
    owner.paddock("restore zk.backup --password-file passphrase")
    owner.paddock("client add shop --out next-shop --secrets next-keys")
    with session_at(owner, node, "next-shop") as zk:
        expect("the znode", zk.get("/shop")[0], b"open")
        expect("its ACL", [acl.id.scheme for acl in zk.get_acls("/shop")[0]], ["x509"])


@scenario
def three_stores() -> None:
    image, bundle = release("1.0"), release("1.1").update
    with appliance_owner(image) as owner:
        nodes = [owner.rack.add(image, "bios") for _ in range(3)]
        set_up(owner, nodes)
        update(owner, nodes, bundle)
        recover(owner, nodes)
        let_lost_nodes_return(owner, nodes)
        for node in nodes:
            node.power_off()
        restore(owner)


if __name__ == "__main__":
    sys.exit(run("image"))
