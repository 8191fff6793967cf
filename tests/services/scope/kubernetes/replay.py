"""make scope-kubernetes-check: the app against answers that real.py has recorded from a real API server."""
import base64
import contextlib
import copy
import http.server
import json
import queue
import ssl
import subprocess
import sys
import tempfile
import threading
import urllib.parse
from pathlib import Path
from typing import Any, Iterator, Optional

from lab import web
from lab.basics import BUILD, free_port
from lab.daemon import Daemon
from lab.scenarios import expect, run, scenario
from lab.scope import node, report
from lab.secure import replace
from pod_exec import NOT_FOUND, PodExec
from shop import PASSWORD, Map

FORBIDDEN = 'jobs.batch is forbidden: User "map" cannot list resource "jobs" in API group "batch" at the cluster scope'


class Server(http.server.ThreadingHTTPServer):
    """Lists come one object to a page. A watch sends what is put into its resource's queue; None breaks it off."""
    request_queue_size = 64

    def __init__(self, certificate: Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.answers = json.loads(Path(__file__).with_name("recorded.json").read_text())
        self.events: dict[str, "queue.Queue[Any]"] = {name: queue.Queue() for name in self.answers}
        self.token = "first"
        self.forbidden = {"jobs"}
        self.changes: list[tuple[str, str, Any]] = []

    def object(self, resource: str, name: str) -> Any:
        return next(one for one in self.answers[resource]["items"] if one["metadata"]["name"].startswith(name))


class Handler(http.server.BaseHTTPRequestHandler):
    server: Server
    protocol_version = "HTTP/1.1"

    def log_message(self, format: str, *args: Any) -> None:
        pass

    def handle(self) -> None:
        with contextlib.suppress(OSError):      # the app may close a connection at any time
            super().handle()

    def answer(self, status: int, body: Any) -> None:
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(data), data))

    def watch(self, resource: str) -> None:
        """A bookmark now and then keeps the watch open, and shows when the app has left."""
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        self.close_connection = True
        while True:
            try:
                event = self.server.events[resource].get(timeout=5)
            except queue.Empty:
                event = {"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "7"}}}
            if event is None:
                return
            line = json.dumps(event).encode() + b"\n"
            self.wfile.write(b"".join(b"%x\r\n%s\r\n" % (len(piece), piece) for piece in (line[:9], line[9:])))
            if event["type"] == "ERROR":
                return

    def serve(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
        path, _, query = self.path.partition("?")
        last, options = path.rpartition("/")[2], dict(urllib.parse.parse_qsl(query))
        if self.headers["Authorization"] != f"Bearer {self.server.token}":
            self.answer(401, {"message": "Unauthorized"})
        elif last in self.server.forbidden:
            self.answer(403, {"message": FORBIDDEN})
        elif last == "selfsubjectaccessreviews":
            self.answer(201, {"status": {"allowed": body["spec"]["resourceAttributes"]["verb"] != "delete"}})
        elif self.command != "GET":     # the first change meets a conflict
            self.server.changes.append((self.command, path, body))
            self.answer(409 if len(self.server.changes) == 1 else 200, body)
        elif last == "exec":
            PodExec(self).serve()
        elif "watch" in options:
            self.watch(last)
        elif "limit" in options:
            whole, at = self.server.answers[last], int(options.get("continue", 0))
            more = {"continue": str(at + 1)} if at + 1 < len(whole["items"]) else {}
            self.answer(200, {"metadata": {**whole["metadata"], **more}, "items": whole["items"][at:at + 1]})
        else:
            self.answer(200, b"a line\n" if last == "log" else self.server.answers["scale"] if last == "scale"
                        else self.server.object("pods", last))

    do_GET = do_POST = do_PUT = do_DELETE = serve


def kubeconfig(folder: Path, port: int, user: str = "tokenFile: token") -> str:
    authority = base64.b64encode((folder / "ca.pem").read_bytes()).decode()
    (folder / "config").write_text(f"""current-context: shop
contexts:
- {{name: shop, context: {{cluster: shop, user: map}}}}
clusters:
- name: shop
  cluster: {{server: "https://127.0.0.1:{port}", certificate-authority-data: {authority}}}
users:
- name: map
  user: {{{user}}}
""")
    return f"--kubernetes={folder}/config"


@contextlib.contextmanager
def api_server() -> Iterator[tuple[Server, Path]]:
    with tempfile.TemporaryDirectory(prefix="paddock-kubernetes-") as name:
        folder = Path(name)
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api "
                       "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out ca.pem && "
                       "cat ca.pem key.pem > server.pem", shell=True, cwd=folder, check=True, capture_output=True)
        (folder / "token").write_text("first\n")
        with Server(folder / "server.pem") as server:
            threading.Thread(target=server.serve_forever, args=(0.05,)).start()
            try:
                yield server, folder
            finally:
                server.shutdown()


def parents(scope: Map, name: str) -> Optional[set[tuple[str, str]]]:
    pods = scope.nodes("pods", name)
    return {(parent["topologyId"], parent["label"]) for parent in pods[0].get("parents") or []
            if parent["topologyId"] != "hosts"} if pods else None


def check_controls(server: Server, scope: Map) -> None:
    pod, = scope.nodes("pods", "payments")
    scope.wait("the rights", lambda: scope.get("/api/kubernetes").get("missing_control_rights") == ["delete pods"])
    scope.wait("the controls", lambda: scope.controls("pods", pod) == {
        "kubernetes_get_logs", "kubernetes_describe", "kubernetes_scale_up", "kubernetes_scale_down"})
    expect("the log", scope.pipe_shows(scope.control(pod, "kubernetes_get_logs"), "a line"), True)
    definition = json.dumps(scope.get(f"/api/nodes/{urllib.parse.quote(pod['id'], '')}/definition"))
    expect("the definition", ("DB_PASSWORD" in definition, PASSWORD in definition), (True, False))
    expect("scaling", scope.control(pod, "kubernetes_scale_up").status, 200)
    expect("what was changed", server.changes, [("PUT", "/apis/apps/v1/namespaces/shop/deployments/payments/scale",
                                                 {**server.answers["scale"], "spec": {"replicas": 2}})] * 2)


def check_changes(server: Server, scope: Map, folder: Path) -> None:
    service = copy.deepcopy(server.object("services", "payments"))
    service["spec"]["selector"] = {"app": "checkout"}
    server.events["services"].put({"type": "MODIFIED", "object": service})
    scope.wait("the Service to move", lambda: ("services", "payments") in (parents(scope, "checkout") or set()))
    scope.wait("the Service to leave", lambda: parents(scope, "payments") == {("kube-controllers", "payments")})

    server.answers["pods"]["items"].remove(server.object("pods", "checkout"))
    server.events["pods"].put(server.answers["too old"])
    scope.wait("a pod whose event was lost to go", lambda: parents(scope, "checkout") is None)

    server.token = "second"
    server.events["pods"].put(None)
    scope.wait("the refusal", lambda: "token" in scope.problems().get("pods", ""))
    pod, = scope.nodes("pods", "payments")
    scope.wait("the mark of old data", lambda: scope.is_silent("pods", "payments"))
    expect("the controls of old data", scope.controls("pods", pod), set())
    replace(str(folder / "token"), "second\n")
    server.forbidden.clear()
    scope.wait("the new token and the new right to count", lambda: not scope.problems())
    scope.wait("the mark to go", lambda: not scope.is_silent("pods", "payments"))


@contextlib.contextmanager
def running_app(server: Server, folder: Path) -> Iterator[Map]:
    port = free_port()
    app = Daemon("app", str(folder), ["paddock-scope", f"--work_dir={folder}/work", f"--http_port={port}",
                                      kubeconfig(folder, server.server_port)], port)
    app.start()
    try:
        app.wait_ready()
        yield Map(f"http://127.0.0.1:{port}")
        expect("the exit status", app.stop(), 0)
    finally:
        app.kill()


def report_container(server: Server, scope: Map) -> web.Json:
    """Reports the container of `payments` as a probe would, and returns its node once it offers a terminal."""
    name = server.object("pods", "payments")["status"]["containerStatuses"][0]["containerID"].partition("://")[2]

    def try_once() -> Optional[web.Json]:
        container = node("container", f"{name};<container>",
                         {"docker_container_name": "main", "docker_container_state": "running"})
        expect("the report", web.request("POST", f"{scope.url}/api/report", report("one", container)).status, 200)
        return container if "docker_exec_container" in scope.controls("containers", container) else None

    return scope.wait("the container's terminal", try_once)


@scenario
def recorded() -> None:
    with api_server() as (server, folder), running_app(server, folder) as scope:
        scope.wait("all kinds but one", lambda: list(scope.problems()) == ["jobs"] and
                   FORBIDDEN in scope.problems()["jobs"])
        scope.wait("the pod's parents", lambda: parents(scope, "payments") == {("services", "payments"),
                                                                               ("kube-controllers", "payments")})
        everything = web.request("GET", f"{scope.url}/api/report").text
        expect("annotations, and the secret in one", ("till" in everything, PASSWORD in everything), (True, False))
        check_controls(server, scope)
        check_changes(server, scope, folder)


@scenario
def a_terminal_gets_its_size_and_its_input() -> None:
    with api_server() as (server, folder), running_app(server, folder) as scope:
        container = report_container(server, scope)
        terminal = scope.control(container, "docker_exec_container")
        resized = scope.control(container, terminal.json()["resize_tty_control"],
                                {"pipeID": terminal.json()["pipe"], "height": "30", "width": "100"})
        expect(f"resizing: {resized.text}", resized.status, 200)
        expect("the terminal", scope.pipe_shows(terminal, 'resized {"Width":100,"Height":30}typed ls', "ls"), True)


@scenario
def a_command_gives_its_result_or_the_reason_for_none() -> None:
    with api_server() as (server, folder), running_app(server, folder) as scope:
        def execute(*command: str) -> web.Answer:
            name = report_container(server, scope)["id"].partition(";")[0]
            return web.request("POST", f"{scope.url}/api/containers/{name}/exec", {"cmd": command})

        arguments = ["two words", "a&tty=true", "100% + ü"]
        shown = execute("show", *arguments).json()
        expect("the result", (shown["exit_code"], json.loads(shown["stdout"]), shown["stderr"]), (3, arguments, "main"))
        flood = execute("flood").json()
        expect("too much output", (flood["exit_code"], len(flood["stdout"]), flood["truncated"]), (0, 1 << 20, True))
        absent = execute("absent")
        expect("a missing program", (absent.status, NOT_FOUND in absent.text), (400, True))
        expect("a broken connection", execute("vanish").status, 503)
        server.forbidden.add("exec")
        expect("a withdrawn right", execute("show").status, 403)


@scenario
def refusals() -> None:
    with api_server() as (server, folder):
        for user, context, says in (("exec: {command: aws}", "shop", "'exec'"), ("tokenFile: absent", "shop", "absent"),
                                    ("token: x", "other", "no context 'other'"),
                                    ("client-certificate-data: AAAA", "shop", "--kubernetes")):
            done = subprocess.run([f"{BUILD}/paddock-scope", f"--work_dir={folder}/work", "--http_port=0",
                                   kubeconfig(folder, server.server_port, user), f"--kubernetes_context={context}"],
                                  capture_output=True, text=True, timeout=120, check=False)
            expect(f"{user}: {done.stderr}", (done.returncode != 0, says in done.stderr), (True, True))


if __name__ == "__main__":
    sys.exit(run("scope-kubernetes"))
