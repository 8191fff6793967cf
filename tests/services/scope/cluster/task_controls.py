"""The controls of tasks of both containerizers, in a secure cluster, through its gateway, with each role."""
import contextlib
import json
from dataclasses import dataclass
from typing import Any, Optional

from lab import web
from lab.hosts import IMAGE, Hosts
from lab.scenarios import Broken, expect
from lab.websocket import Closed, WebSocket
from local_map import Headers, LocalMap, network_of, quote, until

PASSWORD = "hunter2-of-the-shop"
COMMAND = ("cd $MESOS_SANDBOX; mkdir data; echo kept > data/note; echo earlier; echo trouble >&2; "
           "until [ -e go ]; do busybox sleep 0.3; done; echo later; exec busybox sleep 9999")
OFFERED = {f"docker_{verb}_container" for verb in ("attach", "exec", "restart", "stop")}


@dataclass
class Container:
    c: LocalMap
    id: str
    login: Headers

    def call(self, method: str, path: str, body: Any = None) -> web.Answer:
        return self.c.call(method, path, body, self.login)

    def node(self, what: str) -> web.Answer:
        return self.call("GET", f"/api/nodes/{quote(self.id)}/{what}")

    def act(self, verb: str, body: Any = None) -> web.Answer:
        return self.call("POST", f"/api/containers/{self.id.partition(';')[0]}/{verb}", body)

    def control(self, name: str, body: Any = None) -> web.Answer:
        return self.call("POST", f"/api/control/mesos/{quote(self.id)}/{name}", body)

    def pipe(self, answer: web.Answer) -> WebSocket:
        expect(f"opening a pipe: {answer.text}", answer.status, 200)
        return WebSocket(self.c.map_url(f"/api/pipe/{answer.json()['pipe']}"), self.login, self.c.tls())


def read_until(pipe: WebSocket, *words: bytes) -> None:
    seen = b""
    while not all(word in seen for word in words):
        try:
            seen += pipe.receive()[1]
        except (Closed, TimeoutError):
            raise Broken(f"the pipe did not bring {words}, only {seen!r}") from None


def container_of(c: LocalMap, search: str, other_than: str = "") -> str:
    """Waits for a container whose task runs."""
    def running() -> Optional[str]:
        for node in c.ask(f"/api/map?view=containers&q={quote(search)}")["nodes"]:
            offered = c.call("GET", f"/api/nodes/{quote(node['id'])}/controls").json().get("controls", [])
            if node["id"] != other_than and "docker_exec_container" in [control["id"] for control in offered]:
                return str(node["id"])
        return None
    return until(f"a container for {search}", running)


def check_refusals(one: Container) -> None:
    offered = one.node("controls")
    expect("the offered controls", offered.json().get("controls", []), [])
    answers = [one.act("stop"), one.act("restart"), one.act("exec", {"cmd": ["true"]}), one.node("definition"),
               one.node("files"), one.node("file?path=/stdout"), *(one.control(name) for name in sorted(OFFERED))]
    expect("the refusals", [answer.status for answer in answers], [403] * len(answers))


def check_reading(one: Container, app_id: str) -> None:
    offered = {control["id"]: control.get("consequence") for control in one.node("controls").json()["controls"]}
    expect("the offered controls", set(offered), OFFERED)
    expect("what follows a stop", offered["docker_stop_container"], "Marathon will start another.")
    expect("pausing", one.act("pause").status // 100, 4)

    with one.pipe(one.control("docker_attach_container")) as output:
        read_until(output, b"earlier\n", b"trouble\n")
        done = one.act("exec", {"cmd": ["sh", "-c", "touch $MESOS_SANDBOX/go; echo $SHOP; echo no >&2; exit 3"]})
        expect("a command", done.json(), {"exit_code": 3, "stdout": "open\n", "stderr": "no\n"})
        read_until(output, b"later\n")

    definition = one.node("definition").json()["definition"]
    expect("the definition", (definition["app"]["id"], definition["task"]["state"], definition["app"]["env"]["SHOP"]),
           (app_id, "TASK_RUNNING", "open"))
    details = one.c.ask(f"/api/topology/containers/{quote(one.id)}")["node"]
    environment = json.dumps(next(table for table in details["tables"] if table["id"] == "docker_env_"))
    expect("the environment", ("SHOP" in environment, "DB_PASSWORD" in environment), (True, True))
    expect("the password", PASSWORD in json.dumps([definition, details]), False)

    expect("a folder", [(entry["name"], entry["type"], entry["size"])
                        for entry in one.node("files?path=/data").json()["entries"]], [("note", "file", 5)])
    expect("a file", one.node("file?path=/data/note").body, b"kept\n")
    expect("bad paths", [one.node(f"file?path={path}").status for path in ("/none", "/data", "/../x")], [404, 400, 400])


def check_terminal(one: Container) -> None:
    opened = one.control("docker_exec_container")
    with one.pipe(opened) as terminal:
        resized = one.control(opened.json()["resize_tty_control"],
                              {"pipeID": opened.json()["pipe"], "height": "31", "width": "97"})
        expect("resizing", resized.status, 200)
        terminal.send(b"echo $((6 * 7)):$SHOP; busybox stty size\n")
        read_until(terminal, b"42:open", b"31 97")
        terminal.send(b"exit\n")
        with contextlib.suppress(Closed):
            while True:
                terminal.receive()


def check_app(c: LocalMap, app_id: str, logins: dict[str, Headers]) -> None:
    search = f"service:{app_id[1:]}"
    first = container_of(c, search)
    for user in ("viewer", "neighbour"):
        check_refusals(Container(c, first, logins[user]))
    check_reading(Container(c, first, logins["operator"]), app_id)
    check_terminal(Container(c, first, logins["operator"]))
    expect("restart", Container(c, first, logins["owner"]).act("restart").json().get("state"), "running")
    second = container_of(c, search, first)
    expect("stop", Container(c, second, logins["admin"]).act("stop").json().get("state"), "exited")
    container_of(c, search, second)


def check_pod(c: LocalMap, login: Headers) -> None:
    resources = {"cpus": 0.05, "mem": 32}
    pod = {"id": "/shop/pair", "executorResources": resources, "containers": [
        {"name": name, "resources": resources, "exec": {"command": {"shell": f"echo I am {name}; busybox sleep 9999"}}}
        for name in ("left", "right")]}
    expect("creating a pod", c.request("POST", c.url("marathon.1") + "/v2/pods", pod, identity=c.admin).status, 201)
    one = Container(c, container_of(c, "service:shop/pair label:right"), login)
    with one.pipe(one.control("docker_attach_container")) as output:
        read_until(output, b"I am right\n")
    expect("a command in a pod", one.act("exec", {"cmd": ["echo", "here"]}).json().get("stdout"), "here\n")
    expect("the pod's definition", one.node("definition").json()["definition"]["pod"]["id"], "/shop/pair")
    expect("stop", one.act("stop").json().get("state"), "exited")


def check_other_framework(c: LocalMap, login: Headers) -> None:
    c.paddock("run", "--detach", "--name", "lonely", "exec busybox sleep 9999")
    one = Container(c, container_of(c, "label:lonely"), login)
    offered = {control["id"]: control.get("consequence", "") for control in one.node("controls").json()["controls"]}
    expect("the controls without Marathon", set(offered), OFFERED - {"docker_restart_container"})
    expect("what follows", "The master will kill the task" in offered["docker_stop_container"], True)
    expect("stop", one.act("stop").json().get("state"), "exited")


def check_map_of_a_team(c: LocalMap, login: Headers) -> None:
    """The shop calls itself and the bank, on a port that serves and on a closed one."""
    calls = "".join(f"busybox wget -qO /dev/null http://127.0.0.1:{port}/; " for port in (7001, 7002, 7003))
    for name, port in (("/shop/api", 7001), ("/bank/api", 7002)):
        c.deploy({"id": name, "cmd": f"busybox httpd -p {port}; while :; do {calls}busybox sleep 1; done",
                  "cpus": 0.05, "mem": 32, "portDefinitions": []})
    until("the links", lambda: c.link("shop/api", "bank/api") and c.link("bank/api", "shop/api"))
    until("the bank's incident", lambda: "bank" in c.call("GET", "/api/incidents").text)

    def seen(path: str) -> Any:
        answer = c.call("GET", path, login=login)
        expect(f"the status, and the bank, in {path}: {answer.text}", (answer.status, "bank" in answer.text),
               (200, False))
        return answer.json()
    services = seen("/api/map?view=services")
    expect("the links to the outside", {("/shop/api;<app>", "pseudo:others:out", 7002),
                                        ("pseudo:others:in", "/shop/api;<app>", 7001)} -
           {(link["from"], link["to"], link["port"]) for link in services["links"]}, set())
    expect("the names of the outside", {node["label"] for node in services["nodes"] if "pseudo:others" in node["id"]},
           {"Callers outside your groups", "Servers outside your groups"})
    for view in services["counts"]:
        nodes = seen(f"/api/map?view={view}&pseudo=show&system=all")["nodes"]
        for node in {node["label"]: node for node in nodes}.values():   # each call leaves another process
            details = c.call("GET", f"/api/topology/{view}/{quote(node['id'])}", login=login)
            expect(f"the bank in {details.text}", "bank" in details.text, False)
    seen(f"/api/topology/services/{quote('/shop/api;<app>')}")
    seen("/api/incidents")
    expect("what stays closed", [c.call("GET", path, login=login).status for path in (
        f"/api/topology/services/{quote('/bank/api;<app>')}", "/api/report", "/api/past")], [404, 403, 403])
    expect("the daemons in paddock map", ["paddock-store" in c.paddock("map", *words)
                                          for words in (["shop"], ["--all"])], [False, True])


def task_controls(hosts: Hosts) -> None:
    host = hosts.add("secure")
    host.start_engine()
    with network_of(host), LocalMap(host, secure=True, scope_flags=["--silent_after=1h"]) as c:
        expect("the address", f"map         {c.map_url('/')}\n" in c.announcement, True)
        expect("without a login", c.request("GET", c.map_url("/api/map")).status, 401)
        roles = {"viewer": "viewer", "neighbour": "operator:/other", "owner": "operator:/shop", "operator": "operator"}
        logins: dict[str, Headers] = {user: c.add_user(f"the-{user}", role) for user, role in roles.items()}
        logins["admin"] = None      # the administrator's certificate
        app = {"cmd": COMMAND, "env": {"SHOP": "open", "DB_PASSWORD": PASSWORD}, "cpus": 0.1, "mem": 64,
               "portDefinitions": [], "backoffSeconds": 0, "taskKillGracePeriodSeconds": 0}
        c.deploy({"id": "/shop/native", **app})
        c.deploy({"id": "/shop/docker", **app, "container": {"type": "DOCKER", "docker": {"image": IMAGE}}})
        expect("the Engine's containers", len(host.docker("ps -q").split()), 1)
        for app_id in ("/shop/native", "/shop/docker"):
            check_app(c, app_id, logins)
        check_pod(c, logins["owner"])
        check_other_framework(c, logins["operator"])

        restarted = c.call("POST", f"/api/control/mesos/{quote('/shop/native;<app>')}/docker_restart_container",
                           login=logins["owner"])
        expect(f"restarting a whole app: {restarted.text}", restarted.status, 200)
        expect("saving a view", [c.call("PUT", "/api/views/mine", {"query": ""}, logins[user]).status
                                 for user in ("viewer", "operator")], [403, 200])
        until("the scheduler's record of the user", lambda: any(
            "the-owner" in line and "/v2/tasks/delete" in line for line in c.paddock("audit", "--json").splitlines()))
        check_map_of_a_team(c, logins["owner"])
    host.power_off()
