"""make request-limits-check: unfinished bodies and too many streams, on the daemons of a secure cluster.

The routes come from the daemons' OpenAPI documents.
"""
import contextlib
import http.client
import re
import signal
import socket
import ssl
import sys
from pathlib import Path

from lab.basics import free_port, wait_for
from lab.scenarios import expect, run, scenario
from lab.scope import App
from lab.secure import SecureCluster, basic, password_of

LARGE = 30_000_000
MEMORY_MIB_MAX = 256
SUBSCRIBERS = 8
LOGS_OF_ONE_USER = 128
DAEMONS = ("gateway.1", "master.1", "agent.1", "marathon.1", "dns.1", "lb.1")
Login = dict[str, str]


def begin(port: int, line: str, headers: Login, body: bytes = b"") -> ssl.SSLSocket:
    link = tls.wrap_socket(socket.create_connection(("127.0.0.1", port), 120), server_hostname="127.0.0.1")
    fields = "".join(f"{name}: {value}\r\n" for name, value in {"Content-Type": "application/json", **headers}.items())
    with contextlib.suppress(OSError):
        link.sendall(f"{line} HTTP/1.1\r\nHost: 127.0.0.1\r\n{fields}\r\n".encode() + body)
    return link


def status_at(link: ssl.SSLSocket) -> int:
    with http.client.HTTPResponse(link) as response:
        response.begin()
        return response.status


@scenario
def no_route_waits_for_a_large_body_without_a_login() -> None:
    count = 0
    for port in (*map(c.port, DAEMONS), map_port, c.port("marathon.1", "jobs_port")):
        for pattern, operations in c.get(f"https://127.0.0.1:{port}/openapi.json")["paths"].items():
            for method in operations:
                line = f"{method.upper()} {re.sub('{[^}]*}', 'x', pattern)}"
                with begin(port, line, {"Content-Length": str(LARGE)}) as link:
                    status = status_at(link)
                expect(f"{line} at port {port} is refused ({status})", 400 <= status < 500, True)
                count += 1
    expect("there are routes", count > 200, True)


@scenario
def a_large_body_waits_for_the_check_of_a_password() -> None:
    app = b'{"id": "/shop/large", "cmd": "true", "instances": 0}'.ljust(2_000_000)
    for login, status in (basic("shop", "wrong"), 401), (basic("shop"), 201):
        with begin(c.port("marathon.1"), "POST /v2/apps", {**login, "Content-Length": str(len(app))}, app) as link:
            expect("the status", status_at(link), status)
    with begin(c.port("gateway.1"), "PUT /secrets/v1/secret/default/shop/x",
               {**users["shop"], "Content-Length": str(LARGE)}) as link:
        expect("a body beyond the route's limit", status_at(link), 413)


@scenario
def unfinished_bodies_are_bounded() -> None:
    status = Path(f"/proc/{c.daemons()['marathon.1']['pid']}/status")
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(begin(c.port("marathon.1"), "POST /v2/apps",
                                           {**users["blog"], "Content-Length": str(LARGE + 1)}, b" " * LARGE))
                 for _ in range(12)]
        expect("the oldest upload", status_at(links[0]), 503)
        c.deploy({"id": "/shop/beside", "cmd": "true", "instances": 0})
    if "asan" not in status.with_name("maps").read_text():      # a sanitizer keeps freed memory
        peak_mib = int(re.findall(r"VmHWM:\s*(\d+)", status.read_text())[0]) >> 10
        expect(f"the scheduler's {peak_mib} MiB are within the bound", peak_mib < MEMORY_MIB_MAX, True)


@scenario
def subscribers_leave_room_for_other_users_and_daemons() -> None:
    links = contextlib.ExitStack()

    def subscribe(user: str) -> int:
        call = b'{"type": "SUBSCRIBE"}'
        return status_at(links.enter_context(
            begin(c.port("master.1"), "POST /api/v1", {**users[user], "Content-Length": str(len(call))}, call)))

    lost = c.log("dns.1").count("dns.no_master")
    with links:
        expect("one user", [subscribe("blog") for _ in range(SUBSCRIBERS + 1)], [200] * 2 + [503] * (SUBSCRIBERS - 1))
        expect("another user", subscribe("shop"), 200)
        links.close()
        wait_for("the share to be free again", lambda: subscribe("blog") == 200)
    expect("the DNS server's lost streams", c.log("dns.1").count("dns.no_master"), lost)


@scenario
def followed_logs_spare_the_gateway() -> None:
    port = c.port("gateway.1")
    task, = c.deploy({"id": "/blog/web", "cmd": "echo hello; sleep 600", "cpus": 0.1, "mem": 32})
    line = f"GET /system/v1/logs/v2/task/{task['id']}/file/stdout"
    with contextlib.ExitStack() as links:
        def follow(headers: Login) -> int:
            return status_at(links.enter_context(begin(port, line, {**headers, "Accept": "text/event-stream"})))

        expect("one user", [follow(users["blog"]) for _ in range(LOGS_OF_ONE_USER + 1)],
               [200] * LOGS_OF_ONE_USER + [503])
        expect("another user", follow(c.add_user("colleague", "operator:/blog")), 200)


@scenario
def many_labels_spare_the_map() -> None:
    c.deploy({"id": "/blog/many", "cmd": "sleep 600", "cpus": 0.1, "mem": 32,
              "labels": {f"L{k}": "x" for k in range(2100)}})
    wait_for("the labels on the map",
             lambda: "mesos_label_L1" in c.request("GET", scope.url + "/api/report", identity=c.admin).text,
             step=1)


@scenario
def an_owner_learns_why_the_balancer_leaves_an_app_out() -> None:
    c.deploy({"id": "/blog/odd", "cmd": "sleep 600", "cpus": 0.1, "mem": 32, "labels": {"HAPROXY_0_MODE": "smoke"}})
    wait_for("the note", lambda: "MODE must be" in c.run("app", "show", "/blog/odd",
                                                         f"--login=blog:{password_of('blog')}").stderr, step=0.5)
    others = c.request("GET", c.url("gateway.1") + "/balancer/v1/entries", headers=users["shop"])
    expect("the problems that another team sees", others.json()["problems"], [])


@scenario
def daemons_stop_under_open_requests() -> None:
    ports = {name: [c.port(name)] for name in DAEMONS}
    ports["marathon.1"].append(c.port("marathon.1", "jobs_port"))
    for name in reversed(DAEMONS):
        with contextlib.ExitStack() as links:
            for port in ports[name]:
                link = links.enter_context(begin(port, "GET /openapi.json", {
                    **users["shop"], "Content-Length": "100000", "Expect": "100-continue"}))
                expect(f"{name} waits for the body", link.recv(12), b"HTTP/1.1 100")
            c.kill(name, signal.SIGTERM)
        expect(f"reports of {name}", re.findall("invariant broken|Sanitizer", c.log(name)), [])


if __name__ == "__main__":
    map_port = free_port()
    with SecureCluster(flags={"master.1": [f"--max_operator_event_stream_subscribers={SUBSCRIBERS}"]}) as c:
        tls = c.tls()
        users = {name: c.add_user(name, f"operator:/{name}") for name in ("shop", "blog")}
        scope = App.of_cluster(c, map_port)
        scope.command.append(f"--master=zk://{c.zk()}/mesos")
        with scope:
            result = run("request-limits")
    sys.exit(result)
