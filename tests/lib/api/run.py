"""make http-check: every daemon on lib/api is asked the same questions, and must answer alike."""
import contextlib
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Callable

from http_ports import ALLOWED_HOST, Port, all_ports
from lab.basics import BUILD, free_port, wait_for
from lab.daemon import Daemon
from lab.scenarios import Broken, expect, run, scenario

PORTS: dict[str, Port] = {}
SAMPLE = re.compile(r'^(\w+)(?:\{(.*)\})? (\S+)$', re.M)


def of_every_port(question: Callable[[Port], None]) -> None:
    def ask_all() -> None:
        for port in PORTS.values():
            try:
                question(port)
            except Broken as e:
                raise Broken(f"{port.name}: {e}") from None
    ask_all.__name__ = question.__name__
    scenario(ask_all)


def expect_refusal(port: Port, method: str, path: str, status: int) -> None:
    answer = port.ask(method, path)
    expect(f"{method} {path}", answer.status, status)
    expect("the refusal's type", answer.headers.get_content_type(),
           "application/json" if port.error_member else "text/plain")
    expect("it has a reason", bool(answer.json()[port.error_member] if port.error_member else answer.text), True)


@of_every_port
def host_of_another_site(port: Port) -> None:
    for path in port.reads, "/openapi.json", "/", "/nothing":
        expect(path, port.ask("GET", path, Host="other.example.com").status, 403)
    expect("localhost", port.ask("GET", port.reads, Host=f"localhost:{port.port}").status, 200)
    if port.name != "node":  # no proxy can stand before its mutual TLS, so it has no such flag
        expect("--allowed_hosts", port.ask("GET", port.reads, Host=ALLOWED_HOST).status, 200)


@of_every_port
def origin_of_another_site(port: Port) -> None:
    expect("a read", port.ask("GET", port.reads, Origin="https://other.example.com").status, 200)
    expect("a change", port.ask("DELETE", port.reads, Origin="https://other.example.com").status, 403)
    expect("our own page", port.ask("DELETE", port.reads, Origin=f"http://{port.host}:{port.port}").status, 405)
    if port.name != "node":
        expect("behind a proxy", port.ask("DELETE", port.reads, Origin=f"https://{ALLOWED_HOST}").status, 405)


@of_every_port
def wrong_method(port: Port) -> None:
    for method in "DELETE", "POST", "PUT":
        expect_refusal(port, method, port.reads, 405)
    expect("Allow", port.ask("DELETE", port.reads).headers["Allow"], "GET")


@of_every_port
def unknown_path(port: Port) -> None:
    for method in "GET", "POST":
        for path in "/nothing", port.reads + "x", port.reads + "/x":
            expect_refusal(port, method, path, 404)


@of_every_port
def slashes_and_head(port: Port) -> None:
    for path in port.reads + "/", port.reads.replace("/", "//"), port.reads + "/?unknown=1":
        expect(path, port.ask("GET", path).status, 200)
    answer = port.ask("HEAD", port.reads)
    expect("HEAD", (answer.status, answer.body, "Content-Length" in answer.headers), (200, b"", True))


@of_every_port
def login(port: Port) -> None:
    for wrong in ("", "Bearer wrong", "Basic !") if port.login else ():
        answer = port.ask("GET", port.reads, Authorization=wrong)
        expect(f"with {wrong!r}", (answer.status, "WWW-Authenticate" in answer.headers), (401, True))


@of_every_port
def audit_of_a_change_with_a_byte_order_mark(port: Port) -> None:
    if port.change is None:
        return
    change = port.change
    body = ("\ufeff" + (json.dumps(change.body) if change.body else "ntp=time.example\n")).encode()
    answer = port.ask(change.method, change.path, body)
    expect(f"{change.path}: {answer.text}", answer.status, change.status)
    lines = wait_for("the audit line", lambda: [
        line for line in port.daemon.log().splitlines() if '"audit"' in line and change.audit in line])
    record = json.loads(lines[0])
    expect("its lines", len(lines), 1)
    expect("who and how", (record["principal"], int(record["status"])),
           ("CN=admin" if port.tls else "ops", change.status))


def router_samples(port: Port) -> dict[str, float]:
    samples = [(f"{name}{{{labels}}}", float(value))
               for name, labels, value in SAMPLE.findall(port.ask("GET", port.metrics).text)
               if name.startswith("paddock_http_")]
    expect("series that stand twice", len(dict(samples)), len(samples))
    return dict(samples)


@of_every_port
def metrics_of_routes(port: Port) -> None:
    labels = f'route="{port.reads}",method="GET"'
    count = f'paddock_http_requests_total{{{labels},code="2xx"}}'
    before = router_samples(port)[count]
    port.ask("GET", port.reads + "/")
    port.ask("GET", "/invented/by/a/client")
    after = router_samples(port)
    expect("counted", after[count] > before, True)
    expect("timed", after[f"paddock_http_request_duration_seconds_sum{{{labels}}}"] > 0, True)
    expect("series with a client's text", [name for name in after if "invented" in name], [])


@of_every_port
def openapi(port: Port) -> None:
    paths = port.ask("GET", "/openapi.json").json()["paths"]
    expect("its own route", list(paths[port.reads]), ["get"])
    for path, operations in paths.items():
        for operation in operations.values():
            expect(f"{path} has a summary and answers", bool(operation["summary"] and operation["responses"]), True)
            expect(f"the variables of {path}", [p["name"] for p in operation["parameters"] if p["in"] == "path"],
                   re.findall(r"{(\w+)}", path))


def expect_log_flags(daemon: Daemon) -> None:
    records = [json.loads(line) for line in daemon.log().splitlines() if line.startswith("{")]
    expect("lines in the text format", re.findall(r"^\d{4}-\S+Z .*", daemon.log(), re.M), [])
    expect("lines below the level", [r for r in records if r["level"] == "info" and r["event"] != "audit"], [])
    for record in records:
        expect("the common fields", (record["component"], record["timestamp"], "message" in record),
               (daemon.command[0], record["ts"], True))


@of_every_port
def flags_of_the_log(port: Port) -> None:
    expect_log_flags(port.daemon)


@scenario
def flag_credential_logs_daemons_in() -> None:
    """DNS and the balancer are ready only once they have logged in; agent and scheduler show it at the master."""
    def state(part: str) -> list[dict[str, object]]:
        return list(PORTS["master"].ask("GET", "/state").json()[part])
    wait_for("the agent", lambda: state("slaves"))
    expect("principal", wait_for("the scheduler", lambda: state("frameworks"))[0]["principal"], "ops")


@scenario
def flags_of_the_store() -> None:
    with tempfile.TemporaryDirectory() as folder:
        config, port = Path(folder, "zoo.cfg"), free_port()
        config.write_text(f"dataDir={folder}/data\nclientPort={port}\nclientPortAddress=127.0.0.1\n"
                          "admin.enableServer=false\npaddock.logLevel=error\n")
        store = Daemon("store", folder, ["paddock-store", str(config), "--log_level=info", "--log_format", "json",
                                         "--ip=127.0.0.2"], port)
        store.start()
        with contextlib.ExitStack() as stack:
            stack.callback(store.kill)
            wait_for("the store to listen", lambda: f"0200007F:{port:04X} 00000000:0000 0A" in
                     Path("/proc/net/tcp").read_text())
            wait_for("a line of JSON", lambda: '"info"' in store.log())


@scenario
def flags_that_contradict_are_refused() -> None:
    with tempfile.NamedTemporaryFile("w") as file:
        file.write("ops s3cret\n")
        file.flush()
        credential = f"--credential={file.name}"
        for *program, common, inherited in (
            ("paddock-store", "zoo.cfg", "--log_level=debug", "--set=paddock.logLevel=info"),
            ("paddock-store", "zoo.cfg", "--ip=127.0.0.1", "--set=clientPortAddress=::1"),
            ("paddock-master", "--log_level=debug", "--logging_level=INFO"),
            ("paddock-agent", "--log_format=json", "--paddock.logFormat=text"),
            ("paddock-marathon", "--ip=127.0.0.1", "--http_address=::1"),
            ("paddock-marathon", credential, "--mesos_authentication_secret=other"),
            ("paddock-marathon", credential, f"--mesos_authentication_secret_file={file.name}"),
            ("paddock-dns", "--ip=127.0.0.1", "--listener=::1"),
            ("paddock-dns", credential, "--mesoscredentials=ops:other"),
            ("paddock-lb", credential, "--auth_credentials=ops:other"),
            ("zk-migrate", "serve", f"--token-file={file.name}", "--ip=127.0.0.1", f"--listen=[::1]:{free_port()}"),
            ("zk-migrate", "serve", f"--token-file={file.name}", "--log_format=text", "--json"),
        ):
            done = subprocess.run([f"{BUILD}/{program[0]}", *program[1:], common, inherited], capture_output=True,
                                  text=True, timeout=60)
            names = f"{common.split('=')[0]} and {inherited.rsplit('=', 1)[0]} "
            expect(f"{program[0]} says {done.stderr!r}",
                   (done.returncode != 0, names in done.stderr, "s3cret" in done.stderr), (True, True, False))


if __name__ == "__main__":
    with all_ports() as ports:
        PORTS.update((port.name, port) for port in ports)
        status = run("http")
    sys.exit(status)
