"""A person who uses the site of a secure local cluster with a mouse."""
import json
import re
import subprocess
import tarfile
from pathlib import Path
from typing import Any, Callable, Optional, Union

from lab.basics import wait_for
from lab.secure import SecureCluster, password_of

Text = Union[str, "re.Pattern[str]"]
IDLE = {"cmd": "exec sleep 3600", "cpus": 0.01, "mem": 32}
VOLUME = {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}
POD_CONTAINER = {"name": "main", "exec": {"command": {"shell": IDLE["cmd"]}}, "resources": {"cpus": 0.01, "mem": 32}}
# An agent keeps deleted data only while a tenth of its disk is free, which a test machine cannot promise.
KEEPS_DELETED = ["--gc_disk_headroom=0"]


def new_public_key() -> str:
    return subprocess.check_output("openssl genpkey -algorithm EC -pkeyopt group:P-256 | openssl pkey -pubout",
                                   shell=True, text=True)


class SiteUser:
    def __init__(self, tab: Any, cluster: SecureCluster, name: str = "admin") -> None:
        self.tab, self.page, self.cluster = tab, tab.page, cluster
        self.origin = cluster.url("gateway.1")
        self.dialog = self.page.getByRole("dialog")
        self.resize(1280, 720)
        self.log_in(name)

    def resize(self, width: int, height: int) -> None:
        self.page.setViewportSize(width=width, height=height)

    def log_in(self, name: str, password: Optional[str] = None) -> None:
        self.page.goto(f"{self.origin}/acs/api/v1/auth/login.html?next=/ui/")
        self.tab.fill("User", name)
        self.tab.fill("Password", password or (self.cluster.first_password() if name == "admin" else password_of(name)))
        self.tab.press("Log in")
        self.page.getByText("Log out").waitFor(state="attached")

    def team(self, name: str, role: str) -> None:
        """Logs in as a user with that role, who is created if need be."""
        if self.cluster.iam("GET", f"/users/{name}").status != 200:
            self.cluster.add_user(name, role)
        self.log_in(name)

    def go(self, path: str) -> None:
        """Loads a page anew. The pointer leaves first, because a table under it keeps its rows."""
        self.page.mouse.move(0, 0)
        self.page.goto("about:blank")
        self.page.goto(f"{self.origin}/ui/#/{path}")

    def click(self, target: Any, count: int = 1) -> None:
        """Clicks a dialog's button where it is. Unlike Playwright, a person cannot scroll the window to it."""
        wait_for("the button to be enabled", target.isEnabled)
        box, window = target.boundingBox(), self.page.viewportSize()
        assert box["y"] + box["height"] <= window["height"] and box["x"] + box["width"] <= window["width"], box
        target.click(clickCount=count)  # It aims again if an answer of the server makes the dialog grow.

    def button(self, name: str, within: Any = None) -> Any:
        return (within or self.page).getByRole("button", name=name, exact=True).first()

    def open(self, label: str, within: Any = None) -> None:
        self.button(f"{label}…", within).click()
        self.dialog.waitFor()

    def next(self, name: str = "See the difference") -> None:
        self.click(self.button(name, self.dialog))

    def confirm(self, name: str, typed: str = "") -> None:
        if typed:
            self.type("Type", typed)
        self.next(name)
        self.dialog.waitFor(state="detached")

    def field(self, label: Text) -> Any:
        return self.dialog.getByLabel(label).locator("xpath=self::input | self::textarea | self::select").first()

    def type(self, label: Text, text: str) -> None:
        self.field(label).fill(text)

    def tells(self, text: Text) -> None:
        self.dialog.getByText(text).first().waitFor()

    def pane(self, name: Text) -> Any:
        return self.page.getByRole("region", name=name, exact=True)

    def row(self, text: Text, pane: Text = "") -> Any:
        return (self.pane(pane) if pane else self.page).getByRole("row").filter(hasText=text).first()

    def find_on_map(self, task_id: str) -> Any:
        """Loads the map's table with only this task, and returns the task's row."""
        return self.search_map("containers", f"mesos_task_id:{task_id}")

    def search_map(self, view: str, search: str) -> Any:
        """Loads the map's table, and returns the rows of the nodes that the search finds."""
        self.go(f"map?view={view}&layout=table&stopped=both&q={search} -kind:internet")
        return self.pane("Nodes").getByRole("row").filter(has=self.page.getByRole("checkbox"))

    def choose_on_map(self, view: str, search: str) -> Any:
        """Opens the panel of the one node that the search finds, and returns its controls."""
        self.search_map(view, search).getByRole("link").click(position={"x": 4, "y": 4})  # The cell may cut the name.
        return self.page.getByRole("group", name="Controls")

    def text(self) -> str:
        return str(self.page.getByRole("main").innerText())

    # ---- the same cluster without the browser ----

    def api(self, method: str, path: str, body: Any = None) -> Any:
        answer = self.cluster.request(method, self.origin + path, body, identity=self.cluster.admin)
        assert answer.status < 300, answer.text
        return answer.json() if answer.text.startswith(("{", "[")) else None

    def listed(self, *command: str) -> Any:
        return json.loads(self.cluster.paddock(*command, "--json"))

    def prints(self, pattern: str, *command: str, absent: bool = False) -> None:
        """Waits until the command's output has the pattern, or lacks it."""
        def output() -> str:
            done = self.cluster.run(*command)
            return done.stdout + done.stderr
        self.until(f"{command} {'without' if absent else 'with'} {pattern}",
                   lambda: bool(re.search(pattern, output())) != absent)

    def until(self, what: str, condition: Callable[[], Any]) -> Any:
        return wait_for(what, condition, seconds=60, step=0.2)

    def deploy(self, app_id: str, **fields: Any) -> list[Any]:
        tasks = self.cluster.deploy({**IDLE, "id": app_id, **fields})
        self.settle(app_id)
        return tasks

    def settle(self, app_id: str) -> None:
        self.until(f"the deployment of {app_id}",
                   lambda: not self.api("GET", f"/marathon/v2/apps{app_id}")["app"]["deployments"])

    def replace_data(self, app_id: str, folder: Path) -> None:
        """Leaves a stopped app whose volume had "first-file" until an import replaced it by "second-file"."""
        self.deploy(app_id, container=VOLUME)
        self.cluster.paddock("app", "scale", app_id, "0")
        self.settle(app_id)
        for name in ("first-file", "second-file"):
            with tarfile.open(folder / "data.tar", "w") as archive:
                archive.addfile(tarfile.TarInfo(name))
            self.cluster.paddock("volume", "import", "--replace", app_id, str(folder / "data.tar"))

    def add_job(self, job_id: str, command: str, **fields: Any) -> None:
        self.api("POST", "/service/metronome/v0/scheduled-jobs",
                 {"id": job_id, "run": {"cmd": command, "cpus": 0.01, "mem": 32, "disk": 0}, **fields})

    def install_redis(self, name: str) -> None:
        self.cluster.paddock("package", "install", "redis", "--set=service.image=", f"--set=service.name={name}",
                             "--set=service.volume=64", "--set=service.mem=64", "--set=service.cpus=0.01")
        self.settle(f"/{name}")
