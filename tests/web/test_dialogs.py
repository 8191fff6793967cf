"""Every dialog fits the window, and the mouse wheel reaches the end of its content."""
import re
from pathlib import Path
from typing import Any, Iterator

import pytest
from lab.fixtures import Factory
from lab.map_sources import HOST, MapSources
from lab.migration_server import MigrationServer
from lab.site_user import IDLE, KEEPS_DELETED, POD_CONTAINER, VOLUME, SiteUser, new_public_key

pytestmark = [pytest.mark.release,
              pytest.mark.needs("browser", "chromium", "root", "redis-server", "dockerd", "docker-registry")]
LONG = "-".join(["wholesale"] * 6)
APP = f"{LONG}/{LONG}"
VARIABLES = {f"SETTING_{number}": "x" * 100 for number in range(40)}
EXPECTED = {"New service", "Scale", "Edit", "Restart", "Remove", "Return", "Difference", "Go back", "Approve",
            "New job", "Stop", "Delete", "Undelete", "Erase", "Add", "Install", "Edit the options", "Roll back",
            "Uninstall", "Delete with its data", "Drain", "Plan maintenance", "Take down", "Tear down", "Kill",
            "Limit a role", "New secret", "Change", "New user", "New service account", "New group", "New password",
            "Settings", "Password", "Find", "Keys", "a row", "New key", "Mark as gone"}
EXPECTED_OF_PROJECTS = {"Roll back", "Return", "Difference", "Cancel"}
EXPECTED_OF_MIGRATIONS = {"New migration", "Start phase 6", "Go back", "Keep source", "Keep target"}
EXPECTED_OF_THE_MAP = {"Output", "Terminal", "Files", "Definition", "Restart", "Stop", "Label", "Save this view",
                       "Delete"}
EXPECTED_OF_DOCKER = {"Output", "Terminal", "Files", "Definition", "Restart", "Pause", "Stop", "Remove"}
EXPECTED_OF_KUBERNETES = {"Output", "Describe", "Definition", "Delete", "Scale down", "Scale up"}
EXPECTED_OF_A_HOST = {"Shell on the host", "Halt the fans", "Spin the fans"}

# Gives any dialog more content than a window holds, just above its buttons.
LENGTHEN = """(() => {
  const dialog = document.querySelector("dialog[open]"), more = document.createElement("p");
  more.innerText = `${"W".repeat(300)}\\n${"line\\n".repeat(80)}`;
  more.append(Object.assign(document.createElement("b"), {id: "end", textContent: "end"}));
  (dialog.querySelector(".content") ?? dialog).append(more);
})()"""
IS_IN_SIGHT = """((element) => {
  const {x, y, width, height, right, bottom} = element.getBoundingClientRect();
  return x >= 0 && y >= 0 && right <= innerWidth && bottom <= innerHeight &&
    element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
})"""
# A button of the content may have to be scrolled to, but only up and down.
OUT_OF_SIGHT = f"""[...document.querySelectorAll("dialog[open] button")]
  .filter((button) => button.closest(".content") ? button.getBoundingClientRect().right > innerWidth
                                                 : !{IS_IN_SIGHT}(button))
  .map((button) => button.textContent)"""
DRAWN = "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))"
CUT_OFF = """[...document.querySelectorAll("td > button")]
  .filter((button) => button.getBoundingClientRect().right > button.parentElement.getBoundingClientRect().right)
  .map((button) => button.textContent)"""


@pytest.fixture
def user(tab: Any, local_cluster: Factory, migrator: MigrationServer, sources: MapSources,
         monkeypatch: pytest.MonkeyPatch) -> SiteUser:
    monkeypatch.delenv("NO_PADDOCK_MAP")
    flags = {"agent.1": KEEPS_DELETED, "agent.2": KEEPS_DELETED, "gateway.1": migrator.gateway_flags, **sources.flags}
    return SiteUser(tab, local_cluster(agents=3, flags=flags))


def check_open_dialog(user: SiteUser, name: str) -> None:
    user.page.evaluate(LENGTHEN)
    for size in ((400, 800), (1280, 720)):
        user.resize(*size)
        user.page.evaluate(DRAWN)
        assert user.page.evaluate(OUT_OF_SIGHT) == [], f"{name} at {size}"
        box = user.dialog.boundingBox()
        user.page.mouse.move(box["x"] + 10, box["y"] + box["height"] / 2)

        def has_reached_the_end() -> Any:
            user.tab.turnWheel(5000)
            return user.page.evaluate(f"{IS_IN_SIGHT}(document.getElementById('end'))")

        user.until(f"the wheel to reach the end of {name} at {size}", has_reached_the_end)
        assert user.page.evaluate(OUT_OF_SIGHT) == [], f"the end of {name} at {size}"
    user.page.evaluate("document.getElementById('end').parentElement.remove()")


def check_dialog(user: SiteUser, name: str) -> str:
    # A difference is empty until it has loaded.
    user.dialog.locator(".content > *, [role=alert]").first().waitFor(state="attached")
    user.dialog.getByText("Loading…").waitFor(state="detached")
    check_open_dialog(user, name)
    if name in ("Install", "New service", "New job"):
        user.next()
        user.button("Edit again").waitFor()
        check_open_dialog(user, f"the difference of {name}")
    if name in ("Terminal", "Shell on the host"):  # The shell gets the key Esc.
        user.next("Close")
    else:
        user.page.keyboard.press("Escape")
    user.dialog.waitFor(state="detached")
    return name


def check_buttons(user: SiteUser, last: str, within: Any = None, labels: str = "…$|^Difference$") -> Iterator[str]:
    """Waits for the button `last`, then checks the dialog of each button that matches `labels`, and yields its name."""
    within = within or user.page.getByRole("main")
    user.button(f"{last}…", within).waitFor()
    user.resize(400, 800)
    assert user.page.evaluate(CUT_OFF) == [], user.page.url()
    user.resize(1280, 720)
    buttons = within.getByRole("button", name=re.compile(labels))
    for label in dict.fromkeys(buttons.allInnerTexts()):
        user.button(label, within).click()
        yield check_dialog(user, label.rstrip("…"))


def check_replaced_data(user: SiteUser) -> Iterator[str]:
    """Undelete has a dialog of its own for a volume that still exists."""
    user.replace_data("/notes", Path(user.cluster.folder))
    user.go("volumes")
    yield from check_buttons(user, "Undelete", user.row("notes data", "Deleted"))


def check_projects(user: SiteUser) -> Iterator[str]:
    def release(**fields: Any) -> None:
        app: dict[str, Any] = {**IDLE, "id": LONG, "labels": {"PADDOCK_PROJECT": "/shop"}, **fields}
        user.api("PUT", "/marathon/v2/releases/shop", {"apps": [app]})

    for number, variables in enumerate(({}, VARIABLES), 1):
        release(env=variables)
        user.until(f"release {number}", lambda: user.api("GET", "/marathon/v2/releases/shop").get("inForce") == number)
    user.go("projects/shop")
    yield from check_buttons(user, "Return")
    release(constraints=[["name", "IS", "nowhere"]])
    user.go("projects/shop")
    yield from check_buttons(user, "Cancel", user.pane("Releases"))


def check_migrations(user: SiteUser, migrator: MigrationServer) -> Iterator[str]:
    user.go("migrations")
    yield from check_buttons(user, "New migration")
    migrator.start_with_conflicts(f"/{LONG}")
    user.go(f"migrations/{migrator.status()['migration_id']}")
    yield from check_buttons(user, "Keep target")


def check_map(user: SiteUser) -> Iterator[str]:
    task = user.cluster.running_tasks(f"/{APP}")[0]["id"]
    controls = user.choose_on_map("containers", f"mesos_task_id:{task}")
    yield from check_buttons(user, "Stop", controls, labels=".")
    user.find_on_map(task).getByRole("checkbox").check()
    yield from check_buttons(user, "Label", controls)
    user.api("PUT", f"/scope/api/views/{LONG}", {"query": "layout=table"})
    user.button("Saved views").click()
    yield from check_buttons(user, "Delete", user.page.locator(".floating"))


def check_docker(user: SiteUser, sources: MapSources) -> Iterator[str]:
    sources.run_container(f"box-{LONG}")
    yield from check_buttons(user, "Stop", user.choose_on_map("containers", f"label:box-{LONG}"), labels=".")
    sources.docker(f"stop box-{LONG}")
    yield from check_buttons(user, "Remove", user.page.getByRole("group", name="Controls"))


def check_kubernetes(user: SiteUser) -> Iterator[str]:
    for view, last in (("pods", "Delete"), ("kube-controllers", "Scale up")):
        yield from check_buttons(user, last, user.choose_on_map(view, "label:payments"), labels=".")


def check_host(user: SiteUser, sources: MapSources) -> Iterator[str]:
    """Spin the fans asks nothing, so its dialog is the one that any such action opens for its error."""
    sources.plugin.error = f"{'W' * 300} {'The fans are stuck. ' * 100}"
    yield from check_buttons(user, "Halt the fans", user.choose_on_map("hosts", f"label:{HOST}"), labels=".")


def check_question(user: SiteUser) -> None:
    """The question before a form is discarded replaces the form's buttons."""
    user.go("secrets")
    user.open("New secret")
    user.type("Name", LONG)
    user.next("Keep as it is")
    user.button("Discard").waitFor()
    check_open_dialog(user, "Discard")
    user.confirm("Discard")


def stage(user: SiteUser) -> dict[str, str]:
    """Returns each page that has dialogs, with the button that it shows last."""
    # The master gives up on this agent while the other pages are checked.
    [lost] = [each["id"] for each in user.api("GET", "/mesos/slaves")["slaves"]
              if each["attributes"]["name"] == "agent.3"]
    user.cluster.kill("agent.3")
    user.install_redis("cache")
    user.cluster.paddock("package", "update", "/cache", "--set=service.mem=96")
    user.deploy("/gone", container=VOLUME)
    user.deploy("/kept", container=VOLUME)
    user.cluster.paddock("app", "rm", "/gone")
    user.cluster.paddock("app", "rm", "/kept", "--keep-volumes")
    [task, _] = user.deploy(f"/{APP}", instances=2, rollout={"strategy": "canary", "approve": True})
    user.api("PUT", f"/marathon/v2/apps/{APP}", {"env": VARIABLES})
    user.add_job(LONG, str(IDLE["cmd"]))
    user.api("POST", f"/service/metronome/v1/jobs/{LONG}/runs")
    user.api("PUT", f"/secrets/v1/secret/default/{APP}", {"value": "word"})
    user.cluster.add_user(LONG, "viewer")
    user.api("PUT", "/acs/api/v1/users/robot", {"public_key": new_public_key()})
    window = {"machine_ids": [{"hostname": LONG}], "unavailability": {"start": {"nanoseconds": 4 * 10**18}}}
    user.api("POST", "/mesos/maintenance/schedule", {"windows": [window]})
    user.api("PUT", f"/acs/api/v1/groups/{LONG}", {"description": LONG})
    quota = {"role": LONG, "limits": {"cpus": {"value": 1}}}
    user.api("POST", "/mesos/api/v1", {"type": "UPDATE_QUOTA", "update_quota": {"quota_configs": [quota]}})
    user.api("POST", "/marathon/v2/pods", {"id": f"/pod-{LONG}", "containers": [POD_CONTAINER]})
    framework = user.api("GET", "/marathon/v2/info")["frameworkId"]
    return {"packages/catalog/redis": "Install", "services": "Approve", f"services/{APP}": "Return", "groups": "Scale",
            "jobs": "New job", f"jobs/{LONG}": "Stop", "volumes": "Undelete", "packages": "Remove",
            "packages/installed/cache": "Edit the options", f"agents/{task['slaveId']}": "Drain",
            "maintenance": "Take down",
            f"frameworks/{framework}": "Tear down", f"tasks/{task['id']}": "Kill", "roles": "Change",
            f"services/pod-{LONG}": "Edit",
            "secrets": "New secret", f"secrets/{APP}": "Change", "users": "Remove", f"users/{LONG}": "New password",
            "users/robot": "New key", f"agents/{lost}": "Mark as gone", "audit": "Settings"}


def test_every_dialog_keeps_its_buttons_in_view_and_scrolls(user: SiteUser, migrator: MigrationServer,
                                                            sources: MapSources) -> None:
    seen: set[str] = set()
    for path, last in stage(user).items():
        user.go(path)
        seen.update(check_buttons(user, last))
    user.row(LONG).getByRole("cell").nth(2).click()
    seen.add(check_dialog(user, "a row"))
    user.open("Password")
    seen.add(check_dialog(user, "Password"))
    for name, key in (("Find", "Control+k"), ("Keys", "?")):
        user.page.keyboard.press(key)
        seen.add(check_dialog(user, name))
    assert seen == EXPECTED
    assert set(check_replaced_data(user)) == {"Undelete", "Erase"}
    assert set(check_projects(user)) == EXPECTED_OF_PROJECTS
    assert set(check_migrations(user, migrator)) == EXPECTED_OF_MIGRATIONS
    assert set(check_map(user)) == EXPECTED_OF_THE_MAP
    assert set(check_docker(user, sources)) == EXPECTED_OF_DOCKER
    assert set(check_kubernetes(user)) == EXPECTED_OF_KUBERNETES
    assert set(check_host(user, sources)) == EXPECTED_OF_A_HOST
    check_question(user)
