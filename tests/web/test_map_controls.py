"""Each control of the map has the result that Docker, Kubernetes or the host shows, and the page after a reload."""
import json
import re
from pathlib import Path
from typing import Any

import pytest
from lab.fixtures import Factory
from lab.map_sources import CONFIRMATION, HOST, MapSources
from lab.scope import node
from lab.site_user import SiteUser
from lab.websocket import TEXT, WebSocket

# The probe sees all processes of the host, so a fault in another test's cluster would replace the map's heading.
pytestmark = [pytest.mark.release, pytest.mark.alone,
              pytest.mark.needs("browser", "chromium", "root", "dockerd", "docker-registry")]


@pytest.fixture
def user(tab: Any, sources: MapSources, local_cluster: Factory, monkeypatch: pytest.MonkeyPatch) -> SiteUser:
    monkeypatch.delenv("NO_PADDOCK_MAP")
    return SiteUser(tab, local_cluster(flags=sources.flags, shared=True))


@pytest.fixture(params=["admin", "oscar"])
def person(request: pytest.FixtureRequest, user: SiteUser) -> str:
    """Logs in as the admin, or as an operator of the whole cluster. These nodes belong to no team."""
    user.team(request.param, "operator")
    return str(request.param)


def read_tool(user: SiteUser, tool: str, text: str) -> None:
    user.button(tool).click()
    user.tells(text)
    user.confirm("Close")


def run_in_shell(user: SiteUser, tool: str, command: str) -> None:
    user.button(tool).click()
    user.dialog.locator(".terminal-frame").getByText(re.compile("[$#]")).first().waitFor()
    user.dialog.locator(".terminal-frame").click()
    user.page.keyboard.type(f"{command}; exit\n")
    user.tells("The shell has ended.")
    user.confirm("Close")


def test_a_container_is_read(user: SiteUser, sources: MapSources, person: str) -> None:
    name = f"read-by-{person}"
    sources.run_container(name, "echo first words; exec sleep 3600")
    user.choose_on_map("containers", f"label:{name}")
    read_tool(user, "Output", sources.docker(f"logs {name}"))
    read_tool(user, "Definition", sources.inspect(name, "Id"))
    run_in_shell(user, "Terminal", "echo $((6 * 7)) >/tmp/sum")
    assert sources.docker(f"exec {name} cat /tmp/sum") == "42"
    user.page.reload()
    user.button("Files").click()
    user.button("tmp/").click()
    href = user.dialog.getByRole("link", name="sum").getAttribute("href")
    assert user.page.evaluate(f"fetch({href!r}).then((answer) => answer.text())") == "42\n"


def test_a_container_is_changed(user: SiteUser, sources: MapSources, person: str) -> None:
    name = f"changed-by-{person}"

    def has_become(state: str, offered: str) -> None:
        user.until(f"{name} to be {state}", lambda: sources.inspect(name, "State.Status") == state)
        user.page.reload()
        user.button(offered, controls).waitFor()

    def ask(control: str, typed: str = "") -> None:
        user.open(control, controls)
        user.confirm(f"{control} {name}", typed)

    sources.run_container(name)
    controls = user.choose_on_map("containers", f"label:{name}")
    ask("Pause")
    has_become("paused", "Unpause")
    user.button("Unpause").click()
    has_become("running", "Pause…")
    started = sources.inspect(name, "State.StartedAt")
    ask("Restart")
    assert sources.inspect(name, "State.StartedAt") != started
    has_become("running", "Stop…")
    ask("Stop")
    has_become("exited", "Start")
    user.button("Start").click()
    has_become("running", "Stop…")
    ask("Stop")
    has_become("exited", "Remove…")
    ask("Remove", typed=name)
    assert sources.docker(f"ps -aqf name={name}") == ""
    user.page.reload()
    user.tab.says("0 containers have")


def test_many_containers_are_stopped_and_started(user: SiteUser, sources: MapSources, person: str) -> None:
    names = [f"many-of-{person}-{number}" for number in (1, 2)]

    def select_those(state: str) -> None:
        assert [sources.inspect(name, "State.Status") for name in names] == [state, state]
        user.search_map("containers", f"label:many-of-{person}").filter(hasText=state).nth(1).waitFor()
        user.button("Select all 2 nodes").click()

    for name in names:
        sources.run_container(name)
    select_those("running")
    user.open("Stop")
    user.confirm("Stop 2 nodes")
    select_those("exited")
    user.button("Start").click()
    user.tab.shows("Done for 2 of 2 nodes.")
    select_those("running")


def test_a_selected_host_says_that_it_cannot_be_started(user: SiteUser) -> None:
    user.search_map("hosts", f"label:{HOST}").getByRole("checkbox").check()
    user.button("Start").click()
    user.tab.shows("A host does not offer that action.")


def test_a_pod_is_read_scaled_and_deleted(user: SiteUser, sources: MapSources, person: str) -> None:
    name, server = {"admin": "payments", "oscar": "checkout"}[person], sources.kubernetes
    pod = server.object("pods", name)["metadata"]

    def scale(view: str, control: str, before: int, after: int) -> None:
        user.open(control, user.choose_on_map(view, f"label:{name}"))
        user.tells(f"{name} goes from {before} to {after} pods.")
        user.confirm(user.dialog.getAttribute("aria-label"))
        assert server.object("deployments", name)["spec"]["replicas"] == after

    scale("kube-controllers", "Scale up", 1, 2)
    read_tool(user, "Describe", server.object("deployments", name)["metadata"]["uid"])
    scale("pods", "Scale up", 2, 3)
    scale("kube-controllers", "Scale down", 3, 2)
    scale("pods", "Scale down", 2, 1)
    read_tool(user, "Output", "a line")
    read_tool(user, "Describe", pod["uid"])
    read_tool(user, "Definition", pod["uid"])
    user.open("Delete")
    user.confirm(f"Delete {pod['name']}", typed=pod["name"])
    assert server.changes[-1] == ("DELETE", f"/api/v1/namespaces/shop/pods/{pod['name']}",
                                  {"preconditions": {"uid": pod["uid"]}})
    user.page.reload()
    user.tab.says("0 pods have")


def test_only_an_admin_has_a_shell_on_a_host(user: SiteUser, tmp_path: Path) -> None:
    user.choose_on_map("hosts", f"label:{HOST}")
    run_in_shell(user, "Shell on the host", f"unset HISTFILE; echo $((6 * 7)) >{tmp_path}/sum")
    assert (tmp_path / "sum").read_text() == "42\n"
    user.team("oscar", "operator")
    user.button("Spin the fans", user.choose_on_map("hosts", f"label:{HOST}")).waitFor()
    assert user.button("Shell on the host").count() == 0


def test_a_control_of_a_plugin_asks_if_the_plugin_wants_that(user: SiteUser, sources: MapSources, person: str) -> None:
    sources.plugin.orders.clear()
    user.button("Spin the fans", user.choose_on_map("hosts", f"label:{HOST}")).click()
    user.tab.shows("Orders: spin.")
    user.open("Halt the fans")
    user.tells(CONFIRMATION)
    assert sources.plugin.orders == ["spin"]
    user.confirm(f"Halt the fans {HOST}")
    assert sources.plugin.orders == ["spin", "halt"]
    user.page.reload()
    user.tab.shows("Orders: spin halt.")


def test_a_host_of_a_weave_probe_is_cordoned(user: SiteUser, person: str) -> None:
    """Only Weave Scope's probe offers this control, so the test plays that probe."""
    name, cordon, cluster = f"worker-of-{person}", "kubernetes_cordon_node", user.cluster
    probe, url = {"X-Scope-Probe-ID": name}, f"{user.origin}/scope/api"
    host = node("host", f"{name};<host>", {"host_name": name, "control_probe_id": name, "active_controls": cordon})
    report = {"Host": {"nodes": {host["id"]: host}, "controls": {cordon: {"id": cordon, "human": "Cordon"}}}}
    with WebSocket(f"{url}/control/ws", probe, cluster.tls(cluster.admin)) as link:
        assert cluster.request("POST", f"{url}/report", report, probe, cluster.admin).status == 200
        user.open("Cordon", user.choose_on_map("hosts", f"label:{name}"))
        user.tells("Kubernetes places no new pods on this host.")
        user.next(f"Cordon {name}")
        head, call = link.json()["Request"], link.json()["Value"]
        assert (call["NodeID"], call["Control"]) == (host["id"], cordon)
        link.send(json.dumps({"Response": {**head, "Error": ""}}).encode(), TEXT)
        link.send(b'{"Value": {}}', TEXT)
        user.dialog.waitFor(state="detached")


def test_a_team_sees_only_its_own_tasks(user: SiteUser, sources: MapSources) -> None:
    sources.run_container("foreign")
    user.deploy("/olga/web")
    user.search_map("containers", "label:foreign").waitFor()
    user.team("olga", "operator:/olga")
    user.go("map?view=containers&layout=table")
    user.row("web", "Nodes").waitFor()
    assert "foreign" not in user.text()
    for view in ("pods", "hosts"):
        user.go(f"map?view={view}&layout=table")
        user.tab.shows(f"There are no {view}.")


def test_an_error_stays_when_its_control_is_no_longer_offered(user: SiteUser, sources: MapSources) -> None:
    sources.run_container("once", "rm /bin/sh; exec sleep 3600")
    controls = user.choose_on_map("containers", "label:once")
    user.open("Restart", controls)
    user.next("Restart once")
    controls.getByText("Remove…").waitFor()
    assert user.dialog.count() == 1
    user.tells("executable file not found")
    user.confirm("Keep as it is")
    assert controls.getByRole("button").allInnerTexts() == ["Start", "Remove…", "Definition"]


def test_a_result_goes_with_its_selection(user: SiteUser, sources: MapSources) -> None:
    for name in ("pick-1", "pick-2"):
        sources.run_container(name)
    rows = user.search_map("containers", "label:pick-")
    rows.filter(hasText="pick-1").getByRole("checkbox").check()
    user.open("Stop")
    user.confirm("Stop 1 node")
    user.tab.shows("Done for 1 of 1 node.")
    rows.filter(hasText="pick-2").getByRole("checkbox").check()
    rows.filter(hasText="pick-1").getByRole("checkbox").uncheck()
    user.tab.shows("1 node selected")
    assert "Done for" not in user.text()
