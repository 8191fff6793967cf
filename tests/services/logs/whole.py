"""paddock up --logs and paddock app logs, on one secure cluster with two agents."""
import datetime
import json
import os
import subprocess
import urllib.parse

from agent.agent_node import expect_in
from forwarder import sum_of
from lab.basics import BUILD, die_with_parent, wait_for
from lab.scenarios import expect, scenario
from lab.secure import SecureCluster, password_of
from lab.web import Json
from receivers import TOKEN, BulkServer

AGENT_FLAGS = ["paddock.outputSize=20KB", "paddock.outputFiles=100", "paddock.outputCompress"]


def deploy(c: SecureCluster, app: str, shell: str, instances: int = 1) -> list[str]:
    tasks = c.deploy({"id": app, "cmd": shell + "; exec sleep 600", "cpus": 0.01, "mem": 32, "instances": instances})
    return [str(t["id"]) for t in tasks]


def search(c: SecureCluster, *args: str) -> list[Json]:
    return [json.loads(line) for line in c.paddock("app", "logs", "--json", *args).splitlines()]


def check_search(c: SecureCluster) -> None:
    old = deploy(c, "/shop/web", "echo needle first; seq 40000; echo needle last >&2", instances=2)
    deploy(c, "/other", "echo needle of another app")
    wait_for("both instances", lambda: len(search(c, "shop/web", "--grep", "needle")) == 4, step=0.2)
    c.paddock("app", "rm", "/shop/web")
    since = (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=0.2))
    wait_for("that moment", lambda: datetime.datetime.now(datetime.timezone.utc) > since)
    new = deploy(c, "/shop/web", r"printf 'needle \351.*\n'; printf 'needle unfinished'")
    wait_for("the new instance", lambda: len(search(c, "/shop/web", "--grep", "needle")) == 6, step=0.2)
    c.kill("agent.1")  # a restarted agent has forgotten the ended tasks
    done = c.run("app", "logs", "shop/web", "--grep", "needle")
    expect(f"without an agent: {done.stderr}", (done.returncode, "agent.1 was not searched" in done.stderr), (1, True))
    c.up()

    found = search(c, "shop/web", "--since", "10m", "--grep", "needle")
    expect("instances", {line["task"] for line in found}, {*old, *new})
    expect("order", [line["time"] for line in found], sorted(line["time"] for line in found))
    expect("--since", [line["line"] for line in search(c, "shop/web", "--since", since.isoformat())],
           ["needle \ufffd.*", "needle unfinished"])
    expect("no pattern", len(search(c, "shop/web", "--grep", ".*")), 1)
    expect("--lines", search(c, "shop/web", "--grep", "needle", "-n", "3"), found[-3:])
    everything = c.paddock("app", "logs", "shop/web", "--since", "1h30m").splitlines()
    expect("rotated and compressed files", [line.split()[2] for line in everything
                                            if old[0] in line and "needle" not in line],
           [str(number) for number in range(1, 40001)])
    for args, status, cause in ((["shop/wbe", "--grep=x"], 1, "there is no app"),
                                (["shop/web", "--since=yesterday"], 2, "write 90m")):
        done = c.run("app", "logs", *args)
        expect(f"{args} gives {done.stderr!r}", (done.returncode, cause in done.stderr), (status, True))

    with subprocess.Popen([f"{BUILD}/paddock", "app", "logs", "other", "--grep", "needle", "-f"], env=c.env, text=True,
                          stdout=subprocess.PIPE, preexec_fn=die_with_parent) as follower:
        assert follower.stdout is not None
        try:
            first = follower.stdout.readline().split()[1]
            c.paddock("app", "scale", "other", "2")
            expect("--follow finds a new instance", follower.stdout.readline().split()[1] != first, True)
        finally:
            follower.kill()


def check_permissions(c: SecureCluster) -> None:
    roles = "operator:/shop", "operator:/other", "viewer"
    users = {role: c.add_user(f"user{i}", role) for i, role in enumerate(roles)}
    url, tasks = next((url, tasks) for url in (c.url("agent.1"), c.url("agent.2"))
                      if (tasks := c.get(url + "/output/tasks?app=/shop/web")["tasks"]))
    lines = f"{url}/output/lines?stream=stdout&container={tasks[0]['container']}"
    expect("lines", [c.request("GET", lines, headers=h).status for h in users.values()], [200, 403, 403])
    expect("without a login", c.request("GET", lines).status, 401)
    expect("tasks of another group", c.request("GET", url + "/output/tasks?app=/shop/web",
                                               headers=users["operator:/other"]).json(), {"tasks": []})
    for key, value, status in ("stream", "../x", 400), ("from", "1", 400), ("since", "x", 400), ("container", "x", 404):
        wrong = urllib.parse.urlencode({"stream": "stdout", "container": tasks[0]["container"], key: value})
        expect(wrong, c.request("GET", f"{url}/output/lines?{wrong}", identity=c.admin).status, status)
    c.paddock("login", c.url("gateway.1"), "--user=user0", "--password-file=-", f"--ca={c.ca}", "--name=shop",
              stdin=password_of("user0") + "\n")
    expect("through the gateway", len(search(c, "shop/web", "--grep", "needle", "--context=shop")), 6)


def check_forwarding(c: SecureCluster, server: BulkServer) -> None:
    done = c.run("up", "--logs", f"splunk={server.url}", "--logs", f"splunk_token={TOKEN}")
    expect(f"a secret on the command line: {done.stderr}", (done.returncode, TOKEN in done.stderr), (2, False))
    deploy(c, "/hello", "echo hello")
    flags = {**server.splunk, "ca_file": os.path.relpath(server.cert)}
    expect_in("up", "are forwarded", c.up(*(f"--logs={name}={value}" for name, value in flags.items())))
    forwarder, typo = c.daemons()["logs.1"]["pid"], c.run("up", "--logs", "sislog=tcp://127.0.0.1:1")
    expect(f"a typo changes nothing: {typo.stderr}",
           (typo.returncode, "--syslog?" in typo.stderr, c.daemons()["logs.1"]["pid"]), (2, True, forwarder))
    wait_for("the task's line and the daemons' lines", lambda: {
        "/hello", "server.1", "master.1", "agent.2", "marathon.1", "gateway.1"} <= {e["source"] for e in server.events})
    metrics, viewer = c.url("logs.1") + "/metrics", c.add_user("prometheus", "viewer")
    expect("metrics without a login", c.request("GET", metrics).status, 401)
    wait_for("the counter", lambda: sum_of(c.request("GET", metrics, headers=viewer).text, "forwarded_lines_total"))
    listed = [d for d in c.get(c.url("gateway.1") + "/paddock/v1/daemons")["daemons"] if d["kind"] == "logs"]
    expect("the gateway's list", [(d["state"], d["problems"]) for d in listed], [("ok", [])])
    expect_in("status", "logs.1", c.paddock("status"))
    c.up("--logs", "off")
    expect("turned off", "logs.1" in c.daemons(), False)


@scenario
def up_and_search() -> None:
    with SecureCluster(agents=2, flags={"agent.1": AGENT_FLAGS, "agent.2": AGENT_FLAGS}) as c, \
            BulkServer(c.folder) as server:
        check_forwarding(c, server)
        check_search(c)
        check_permissions(c)
        c.paddock("down", "--wipe")
        expect("left by down --wipe", os.path.exists(c.dir), False)
