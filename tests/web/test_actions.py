"""Each action of the site has the result that the commands show, and that the page shows after a reload."""
import json
import re
import signal
import uuid
from pathlib import Path
from typing import Any

import pytest
from lab.fixtures import Factory
from lab.secure import password_of
from lab.site_user import IDLE, POD_CONTAINER, VOLUME, SiteUser, new_public_key

pytestmark = [pytest.mark.release, pytest.mark.needs("browser", "chromium")]


@pytest.fixture(params=["admin", "olga"])
def group(request: pytest.FixtureRequest, user: SiteUser) -> str:
    """Logs in as the admin or as a team's operator, and returns a group in which that person may act."""
    if request.param == "olga":
        user.team("olga", "operator:/olga")
    return str(request.param)


def test_services(user: SiteUser, group: str) -> None:
    app = f"{group}/web"

    def runs(count: int) -> list[str]:
        user.settle(f"/{app}")
        user.go(f"services/{app}")
        user.tab.says(f"{app} is running: {count} of {count}")
        return sorted(task["id"] for task in user.listed("app", "show", f"/{app}")["tasks"])

    user.go("services")
    user.open("New service")
    user.type(re.compile("^Name$"), app)
    user.type("Cores", "0.01")
    user.next()
    user.confirm("Deploy")
    first = runs(2)
    user.open("Restart")
    user.confirm(f"Restart {app}")
    assert not set(runs(2)) & set(first)
    user.open("Scale")
    user.type("Number of instances", "3")
    user.confirm(f"Scale {app}")
    assert len(runs(3)) == 3
    user.open("Return", user.pane("Versions"))
    user.confirm("Return to this version")
    runs(2)
    user.go("groups")
    user.open("Scale", user.row(group))
    user.next()
    user.confirm(f"Scale {group}")
    [killed, *_] = runs(4)
    user.go(f"tasks/{killed}")
    user.open("Kill")
    user.click(user.dialog.getByRole("button", name=f"Kill {app}"))
    user.tab.says("has ended: killed")
    user.prints(re.escape(killed), "app", "show", f"/{app}", "--json", absent=True)
    user.go(f"services/{app}")
    user.open("Remove")
    user.confirm(f"Remove {app}", typed=app)
    user.prints(app, "app", "list", absent=True)


def test_pods(user: SiteUser, group: str) -> None:
    pod = f"{group}/pair"

    def has_memory(mebibytes: int) -> None:
        user.until("the pod's deployment", lambda: not user.api("GET", "/marathon/v2/deployments"))
        assert user.api("GET", f"/marathon/v2/pods/{pod}")["containers"][0]["resources"]["mem"] == mebibytes
        user.go(f"services/{pod}")
        user.tab.says(f"{pod} is running: its one instance works.")

    user.go("services")
    user.open("New service")
    user.type("Definition", json.dumps({"id": f"/{pod}", "containers": [POD_CONTAINER]}))
    user.next()
    user.confirm("Deploy")
    has_memory(32)
    user.open("Edit")
    user.type("Memory in MiB", "48")
    user.next()
    user.confirm(f"Deploy {pod}")
    has_memory(48)
    user.open("Return", user.pane("Versions"))
    user.confirm("Return to this version")
    has_memory(32)
    user.open("Remove")
    user.confirm(f"Remove {pod}", typed=pod)
    user.until("the pod to go", lambda: pod not in json.dumps(user.api("GET", "/marathon/v2/pods")))
    user.go(f"services/{pod}")
    user.tab.says(f"{pod} does not exist.")


def test_deployments(user: SiteUser, group: str) -> None:
    app = f"{group}/cart"
    user.deploy(f"/{app}", instances=2, rollout={"strategy": "canary", "approve": True})

    def edit(field: str, value: str) -> None:
        user.go(f"services/{app}")
        user.open("Edit")
        user.type(field, value)
        user.next()
        user.confirm(f"Deploy {app}")

    edit("Cores", "5000")
    user.button("Pause").click()
    user.prints("paused", "app", "show", f"/{app}")
    user.button("Resume").click()
    user.prints("paused", "app", "show", f"/{app}", absent=True)
    user.open("Go back")
    user.confirm("Go back")
    user.settle(f"/{app}")
    edit("Memory in MiB", "40")
    user.open("Approve")
    user.confirm("Approve")
    user.settle(f"/{app}")
    shown = user.listed("app", "show", f"/{app}")
    assert (shown["cpus"], shown["mem"], shown["tasksRunning"]) == (IDLE["cpus"], 40, 2)
    user.cluster.paddock("app", "rm", f"/{app}")


def test_jobs(user: SiteUser, group: str) -> None:
    job = f"{group}.report"
    user.go("jobs")
    user.open("New job")
    user.type(re.compile("^Name$"), job)
    user.button("Add to Schedules").click()
    user.type("Cron line", "0 0 1 1 *")
    user.next()
    user.confirm("Add the job")
    user.open("Edit")
    user.type("Command", "exec sleep 3600")
    user.next()
    user.confirm(f"Save {job}")
    user.prints("exec sleep 3600", "job", "show", job)
    user.button("Pause").click()
    user.prints(f"{job} .*disabled", "job", "list")
    user.button("Resume").click()
    user.prints(f"{job} .*disabled", "job", "list", absent=True)
    user.button("Run now").click()
    user.open("Stop")
    user.confirm("Stop the run")
    user.prints("stopped on request", "job", "history", job)
    user.go(f"jobs/{job}")
    user.row("stopped on request").waitFor()
    user.open("Remove")
    user.confirm(f"Remove {job}", typed=job)
    user.prints(job, "job", "list", absent=True)


def test_jobs_of_chronos(user: SiteUser, group: str) -> None:
    job, api = f"{group}.yearly", "/service/metronome/v1/scheduler"

    def is_in(state: str, sentence: str) -> None:
        user.until(f"{job} to be {state}", lambda: [each["state"] for each in user.api(
            "GET", f"{api}/jobs/summary")["jobs"] if each["name"] == job] == [state])
        user.go(f"jobs/{job}/chronos")
        user.tab.says(f"{job} {sentence}")

    user.api("POST", f"{api}/iso8601", {"name": job, "command": IDLE["cmd"], "cpus": 0.01, "mem": 32, "disk": 1,
                                        "retries": 0, "schedule": "R/2190-01-01T00:00:00Z/P1Y"})
    is_in("idle", "has not run yet.")
    user.button("Run now").click()
    is_in("running", "is running.")
    user.open("Stop")
    user.confirm("Stop the run")
    is_in("idle", "failed the last time.")
    user.open("Remove")
    user.confirm(f"Remove {job}", typed=job)
    assert job not in json.dumps(user.api("GET", f"{api}/jobs"))
    user.go(f"jobs/{job}/chronos")
    user.tab.says(f"{job} does not exist.")


def test_volumes(user: SiteUser, group: str) -> None:
    app = f"{group}/db"
    user.deploy(f"/{app}", container=VOLUME)
    user.cluster.paddock("app", "scale", f"/{app}", "0")
    user.go("volumes")
    name = user.row(f"{app} data", "Volumes").getByRole("cell").first().innerText()
    user.open("Delete", user.row(name, "Volumes"))
    user.confirm("Delete the volume", typed=name)
    user.prints(f"/{app} ", "volume", "list", "--deleted")

    user.cluster.paddock("app", "scale", f"/{app}", "1")
    user.go("volumes")
    user.open("Undelete", user.row(name, "Deleted"))
    user.next("Undelete the volume")
    user.tells("Choose to set them aside, or name another service.")
    user.field("set that aside").check()
    user.confirm("Undelete the volume")
    user.prints(f"/{app} ", "volume", "list", "--deleted", absent=True)
    user.go("volumes")
    user.row(re.compile(f"{name}.*in use"), "Volumes").waitFor()

    aside = user.row(re.compile(f"{app} data.*set aside"), "Volumes")
    name = aside.getByRole("cell").first().innerText()
    user.open("Delete", aside)
    user.confirm("Delete the volume", typed=name)
    user.go("volumes")
    user.open("Erase", user.row(name, "Deleted"))
    user.confirm("Erase the data", typed=name)
    user.prints(f"/{app} ", "volume", "list", "--deleted", absent=True)


def test_deleted_data_goes_to_another_service(user: SiteUser, group: str) -> None:
    user.deploy(f"/{group}/old", container=VOLUME)
    user.cluster.paddock("app", "rm", f"/{group}/old")
    user.go("volumes")
    user.open("Undelete", user.row(f"{group}/old data", "Deleted"))
    user.type(re.compile("^Service$"), f"{group}/new")
    user.confirm("Undelete the volume")
    user.prints(f"/{group}/new ", "volume", "list")
    user.go("volumes")
    user.row(re.compile(f"kept.*{group}/new"), "Volumes").waitFor()


def create_volume(user: SiteUser, agent_id: str, volume: Any) -> None:
    """Makes a volume through the master's API, so that the scheduler has no record of it."""
    disk = {key: value for key, value in volume.items() if key != "disk"}
    for call, fields in ("reserve_resources", {"resources": [disk]}), ("create_volumes", {"volumes": [volume]}):
        user.api("POST", "/mesos/api/v1", {"type": call.upper(), call: {"agent_id": {"value": agent_id}, **fields}})


def volume_of(name: str, **reservation: Any) -> Any:
    return {"name": "disk", "type": "SCALAR", "scalar": {"value": 10},
            "reservations": [{**reservation, "type": "DYNAMIC", "principal": "paddock:admin"}],
            "disk": {"persistence": {"id": name, "principal": "paddock:admin"},
                     "volume": {"container_path": "data", "mode": "RW"}}}


def test_an_unknown_volume_is_deleted(user: SiteUser, group: str) -> None:
    app = f"{group}/stock"
    user.deploy(f"/{app}", container=VOLUME)
    [(agent, known)] = [(agent["id"], resource) for agent in user.api("GET", "/mesos/slaves")["slaves"]
                        for resources in agent["reserved_resources_full"].values() for resource in resources
                        if f"{group}_stock#" in json.dumps(resource.get("disk"))]
    volume_id = known["disk"]["persistence"]["id"]
    other = json.loads(json.dumps(known).replace(volume_id.rpartition("#")[2], str(uuid.uuid4())))
    user.cluster.kill("marathon.1", signal.SIGTERM)  # A new scheduler looks for unknown volumes at once.
    try:
        create_volume(user, agent, volume_of(other["disk"]["persistence"]["id"], **other["reservations"][-1]))
    finally:
        user.cluster.up()
    user.prints(f"/{app} .*unknown|unknown.*/{app} ", "volume", "list")

    user.go("volumes")
    row = user.row(re.compile(f"unknown.*{app}"), "Volumes")
    name = row.getByRole("cell").first().innerText()
    user.open("Delete", row)
    user.confirm("Delete the volume", typed=name)
    user.prints(f"/{app} ", "volume", "list", "--deleted")
    assert [one["state"] for one in user.listed("volume", "list") if one["owner"] == f"/{app}"] == ["in use"]
    user.go("volumes")
    user.row(name, "Deleted").waitFor()


def test_a_volume_of_another_framework_is_deleted(user: SiteUser) -> None:
    create_volume(user, user.api("GET", "/mesos/slaves")["slaves"][0]["id"], volume_of("ledger", role="guest"))
    user.go("volumes")
    user.open("Delete", user.row("ledger", "Volumes"))
    user.confirm("Delete the volume", typed="ledger")
    user.prints("ledger", "volume", "list", absent=True)
    user.prints("ledger", "volume", "list", "--deleted")
    user.go("volumes")
    user.row("ledger", "Deleted").waitFor()


def test_replaced_data_returns_to_its_volume(user: SiteUser, group: str, tmp_path: Path) -> None:
    app = f"{group}/notes"
    user.replace_data(f"/{app}", tmp_path)
    user.go("volumes")
    user.open("Undelete", user.row(f"{app} data", "Deleted"))
    user.tells("Its present data is listed here instead.")
    user.confirm("Undelete the volume")
    user.prints("first-file", "volume", "export", f"/{app}", "-")
    user.go("volumes")
    user.row(f"{app} data", "Deleted").waitFor()


def test_secrets(user: SiteUser, group: str) -> None:
    name = f"{group}/word"
    user.go("secrets")
    user.open("New secret")
    user.type("Name", name)
    user.type("Value", "first")
    user.confirm("Store the secret")
    user.open("Change")
    user.type("Value", "second")
    user.confirm("Replace the value")
    user.go(f"secrets/{name}")
    user.button("Show the value").click()
    assert user.page.getByRole("group", name="The value").innerText() == "second"
    assert user.cluster.paddock("secret", "get", name) == "second"
    user.open("Remove")
    user.confirm(f"Remove {name}", typed=name)
    user.prints(name, "secret", "list", absent=True)


@pytest.mark.needs("redis-server")
def test_packages(user: SiteUser, group: str) -> None:
    app = f"/{group}/redis"

    def has_memory(mebibytes: int) -> None:
        user.settle(app)
        assert user.listed("app", "show", app)["mem"] == mebibytes
        user.go(f"packages/installed{app}")
        user.tab.shows(f"service.mem: {mebibytes}")

    user.go("packages/catalog/redis")
    user.open("Install")
    for field, value in {"name": app[1:], "image": "", "volume": "64", "mem": "64"}.items():
        user.type(field, value)
    user.next()
    user.confirm("Install redis")
    has_memory(64)
    user.open("Edit the options")
    user.type("mem", "96")
    user.next()
    user.confirm(f"Update {app}")
    has_memory(96)
    user.open("Roll back")
    user.confirm(f"Roll {app} back")
    has_memory(64)
    user.open("Uninstall")
    user.confirm(f"Uninstall {app}")
    user.prints(f"{app} .*volumes kept", "package", "list")
    user.go(f"packages/installed{app}")
    user.open("Delete with its data")
    user.tells(f"This destroys {app[1:]} data")
    user.confirm(f"Delete {app}", typed=app)
    user.prints(app, "package", "list", absent=True)
    user.prints(f"{app} ", "volume", "list", "--deleted")


def test_a_package_changes_its_version(user: SiteUser, group: str, tmp_path: Path) -> None:
    name, app = f"waiter-of-{group}", f"/{group}/waiter"
    for revision, version in enumerate(("1.0", "2.0")):
        (folder := tmp_path / name / str(revision)).mkdir(parents=True)
        (folder / "package.json").write_text(json.dumps({"packagingVersion": "4.0", "name": name, "version": version}))
        (folder / "config.json").write_text('{"type": "object", "properties": {}}')
        (folder / "marathon.json.mustache").write_text(json.dumps({**IDLE, "id": app}))
    user.cluster.paddock("package", "repo", "add", name, str(tmp_path))
    user.cluster.paddock("package", "install", name, "--package-version=1.0")
    user.settle(app)
    user.go(f"packages/installed{app}")
    user.page.getByRole("combobox", name="Version").selectOption("2.0")
    user.open("Change to 2.0")
    user.next()
    user.confirm(f"Update {app}")
    user.prints(rf"{app} .*{name} +2\.0", "package", "list")
    user.go(f"packages/installed{app}")
    assert user.page.getByRole("combobox", name="Version").inputValue() == "2.0"
    user.settle(app)
    user.cluster.paddock("package", "uninstall", app)
    user.cluster.paddock("package", "repo", "rm", name)


def test_repositories(user: SiteUser, tmp_path: Path) -> None:
    (tmp_path / "package.json").write_text('{"name": "greeter", "version": "1.0"}')
    user.go("packages")
    user.open("Add")
    user.type("Name", "mine")
    user.type("URL", f"file://{tmp_path}")
    user.confirm("Add the repository")
    user.prints("greeter", "package", "search")
    user.go("packages")
    user.open("Remove", user.pane("Repositories").locator(".row").filter(hasText="mine"))
    user.confirm("Remove mine")
    user.prints("greeter", "package", "search", absent=True)


def test_users(user: SiteUser) -> None:
    user.go("users")
    user.open("New group")
    user.type("Name", "crew")
    user.confirm("Add the group")
    user.open("Edit", user.row("crew"))
    user.button("Add to Roles").click()
    user.type("Role 1", "viewer:/ship")
    user.confirm("Save crew")
    user.prints("crew .*viewer:/ship", "user", "group", "list")
    user.open("New user")
    user.type("Name", "carl")
    user.type("Password", "the first one")
    user.next()
    user.confirm("Add the user")
    user.tab.says("carl has no role.")
    user.open("Edit")
    user.button("Add to Groups").click()
    user.field("Group 1").selectOption("crew")
    user.confirm("Save carl")
    user.prints("crew", "user", "show", "carl")
    user.open("New password")
    user.type("Password", password_of("carl"))
    user.confirm("Replace the password")
    assert user.cluster.token("carl")
    user.go("users")
    user.open("New service account")
    user.type("Name", "robot")
    user.type("Public key", new_public_key())
    user.next()
    user.confirm("Add the service account")
    user.open("New key")
    user.type("Public key", key := new_public_key())
    user.confirm("Replace the key")
    assert user.cluster.iam("GET", "/users/robot").json()["public_key"].strip() == key.strip()
    for name in ("robot", "carl"):
        user.go(f"users/{name}")
        user.open("Remove")
        user.confirm(f"Remove {name}", typed=name)
    user.open("Remove", user.row("crew"))
    user.confirm("Remove crew", typed="crew")
    user.prints("robot|carl", "user", "list", absent=True)
    user.prints("crew", "user", "group", "list", absent=True)


def test_audit_trail_and_roles(user: SiteUser) -> None:
    user.go("audit")
    user.button("Verify").click()
    user.tab.shows("This gateway's copy is intact")
    user.open("Settings")
    user.type("Days to keep", "730")
    user.confirm("Save the settings")
    assert user.api("GET", "/audit/v1/settings")["keep_days"] == 730
    user.go("roles")
    user.open("Limit a role")
    user.type("Role", "dev")
    user.type("Cores", "1.5")
    user.confirm("Set the limits")
    user.prints("dev .*1.5", "quota")
    user.go("roles")
    user.open("Change", user.row("0 of 1.5"))
    user.type("Cores", "")
    user.confirm("Set the limits")
    user.prints("1.5", "quota", absent=True)


def test_agents_maintenance_and_frameworks(user: SiteUser) -> None:
    def open_agent() -> None:
        user.go("agents")
        user.tab.follow("agent.2")

    for app in user.api("GET", "/marathon/v2/apps")["apps"]:
        user.cluster.paddock("app", "rm", app["id"])
    open_agent()
    user.open("Drain")
    user.confirm("Drain agent.2")
    user.prints(r"agent\.2 .*drained", "agents")
    open_agent()
    user.button("Take tasks again").click()
    user.prints(r"agent\.2 .*active", "agents")
    user.open("Plan maintenance")
    user.confirm("Plan maintenance of 127.0.0.1")
    user.until("the window", lambda: user.api("GET", "/mesos/maintenance/schedule").get("windows"))
    user.button("Call off").click()
    user.tab.says("No maintenance is planned.")

    window = {"machine_ids": [{"hostname": "spare"}], "unavailability": {"start": {"nanoseconds": 4 * 10**18}}}
    user.api("POST", "/mesos/maintenance/schedule", {"windows": [window]})
    user.go("maintenance")
    user.open("Take down")
    user.confirm("Take spare down", typed="spare")
    assert user.api("GET", "/mesos/maintenance/status")["down_machines"] == window["machine_ids"]
    user.button("Bring up").click()
    user.until("no machine to be down", lambda: not user.api("GET", "/mesos/maintenance/status").get("down_machines"))

    user.cluster.paddock("run", "--detach", "--name", "guest", "sleep 3600")
    [task] = [each for each in user.api("GET", "/mesos/paddock/outline/tasks")["tasks"] if each["name"] == "guest"]
    user.go(f"frameworks/{task['frameworkId']}")
    user.open("Tear down")
    user.confirm(f"Tear down {task['framework']}", typed=task["framework"])
    user.prints("guest .*running", "ps", absent=True)


def test_a_lost_agent_is_marked_as_gone(tab: Any, local_cluster: Factory) -> None:
    user = SiteUser(tab, local_cluster(agents=2, flags={"master.1": ["--agent_ping_timeout=3secs"]}))
    [task] = user.deploy("/stray", constraints=[["name", "IS", "agent.2"]])
    user.cluster.kill("agent.2")
    user.prints(f"unreachable .*{task['slaveId']}", "agents")
    user.go(f"agents/{task['slaveId']}")
    user.open("Mark as gone")
    user.confirm("Mark agent.2 as gone", typed="agent.2")
    user.prints("stray +gone_by_operator", "ps", "--all")
    assert task["slaveId"] not in user.cluster.paddock("agents")
    user.go("agents")
    user.row("agent.1").waitFor()
    assert "agent.2" not in user.text()
    user.go(f"tasks/{task['id']}")
    user.tab.says("has ended: gone by operator")
