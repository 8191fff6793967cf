"""zk-migrate run on stores, and what --replace-target saves."""
import glob
import os

from kazoo.security import make_digest_acl

from desk import PATIENT, Desk, expect_words, value
from lab.scenarios import expect, scenario


@scenario
def run_names_the_clients_and_asks_once() -> None:
    with Desk() as desk:
        a, b = desk.cluster(), desk.cluster()
        client = desk.client(a)
        client.create("/kept", b"1")
        client.create("/member", ephemeral=True)
        line = f"run {desk.between(a, b, PATIENT)}"
        waiting = desk.begin(line)
        assert waiting.stderr
        expect_words(next(text for text in waiting.stderr if "Point the" in text), "with /member")
        waiting.kill()
        for command in "status", "validate --phase=next":
            expect_words(desk.text(command), "1 client is still on the source", "with /member")
        client.stop()
        desk.refused(line, "need approval", "--confirm")
        keyboard, terminal = os.openpty()
        desk.callback(os.close, keyboard)
        desk.callback(os.close, terminal)
        for answer, status, phase in (b"what\nn\n", 1, 1), (b"y\n", 0, 6):
            os.write(keyboard, answer)
            desk.finish(desk.begin(line, terminal), status)
            expect("the phase", desk.do("status")["current_phase"], phase)
        a.stop()
        expect("the znode's version after a write", desk.client(b).set("/kept", b"2").version, 1)


@scenario
def run_from_zookeeper() -> None:
    with Desk() as desk:
        a, b = desk.cluster("reference", 2), desk.cluster()
        client = desk.client(a)
        client.create("/kept", b"1")
        has_addresses = b";" in client.get("/zookeeper/config")[0]
        client.stop()
        sides = desk.between(a, b, PATIENT)
        expect("the warning", "Curator" in desk.text(f"plan {sides}"), has_addresses)
        desk.do(f"run {sides} --confirm")
        a.stop()
        expect("the znode", value(desk.client(b), "/kept"), b"1")


@scenario
def run_copies_subtrees_of_a_source_that_stays_in_use() -> None:
    with Desk() as desk:
        a, b = desk.cluster(), desk.cluster()
        desk.client(a).create("/part", b"1")
        expect("the status", desk.do(f"run {desk.between(a, b, PATIENT)} --paths=/part --confirm")["status"],
               "completed")
        expect("the copy", value(desk.client(b), "/part"), b"1")


@scenario
def replaced_tree_returns_after_swapped_sides() -> None:
    with Desk() as desk:
        empty, used = desk.cluster(), desk.cluster()
        client = desk.client(used)
        client.delete(client.create("/queue/item", makepath=True, sequence=True))
        before = client.set("/queue", b"production")
        client.stop()
        sides = desk.between(empty, used, PATIENT)
        desk.refused(f"plan {sides}", "look swapped")
        desk.refused(f"run {sides} --replace-target --confirm", "look swapped")
        expect_words(desk.text(f"start {sides} --replace-target"), "own data are saved in")
        desk.do("rollback --to-phase=0")
        desk.do(f"export --source-zk={empty.hosts()} nothing")
        desk.do(f"import nothing --target-zk={used.hosts()} --replace-target")
        saved, = glob.glob(f"{desk.folder}/state/replaced-*")
        desk.do(f"import {saved} --target-zk={used.hosts()} --replace-target")
        client = desk.client(used)
        expect("the znode", client.get("/queue"), (b"production", before))
        expect("the next number", client.create("/queue/item", sequence=True), "/queue/item0000000001")


@scenario
def replaced_subtrees_return_and_other_tenants_stay() -> None:
    with Desk() as desk:
        a, b = desk.cluster(), desk.cluster()
        desk.client(a).create("/app/new", makepath=True)
        on_b, closed = desk.client(b, "ann:pw"), [make_digest_acl("ann", "pw", all=True)]
        on_b.create("/to/app", makepath=True)
        for path in "/to/app/old", "/to/app/old/child":
            on_b.create(path, b"own", closed)
        start = f"sync start {desk.between(a, b, PATIENT)} --paths=/app --prefix=/to --replace-target"
        desk.refused(start, "cannot save", "may not read")
        desk.do(f"{start} --target-auth=ann:pw")
        expect("the copy", on_b.get_children("/to/app"), ["new"])
        on_b.create("/tenant", b"later")
        desk.do("rollback --to-phase=0")
        expect("the children", on_b.get_children("/to/app"), ["old"])
        expect("the ACL", on_b.get_acls("/to/app/old")[0], closed)
        expect("the data", [value(on_b, path) for path in ("/to/app/old/child", "/tenant")], [b"own", b"later"])
