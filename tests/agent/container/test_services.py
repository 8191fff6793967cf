"""Containers as people use them: an app of the scheduler, its name, and paddock exec, logs and stats."""
import fcntl
import json
import os
import select
import struct
import subprocess
import termios
from pathlib import Path

import pytest

from agent.container.images import logins
from agent.container.machine import HOST_ADDRESS, KINDS, Agent, contains, info, inside, shared
from agent.container.test_isolation import HOG
from agent.container.test_parity import CGROUP_FILES, SERVER, page
from lab import web
from lab.basics import ROOT, free_port, wait_for
from lab.framework import scalars
from lab.marathon import Marathon
from lab.web import Json

pytestmark = [pytest.mark.release, pytest.mark.isolated("containers")]
LIMITS = f"cd /sys/fs/cgroup; echo $(cut -d' ' -f1 {' '.join(CGROUP_FILES)})"
UNTIL_THROTTLED = "until grep -qs 'nr_throttled [1-9]' /sys/fs/cgroup/cpu.stat /sys/fs/cgroup/cpu/cpu.stat; do :; done"


def read_until(fd: int, want: bytes) -> None:
    seen = b""
    while want not in seen:
        more = os.read(fd, 4096) if select.select([fd], [], [], 60)[0] else b""
        assert more, f"more output, with {want!r}, after {seen!r}"
        seen += more


def at_a_terminal(agent: Agent, name: str) -> None:
    ours, theirs = os.openpty()
    fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("4H", 31, 177, 0, 0))
    shell = subprocess.Popen(agent.cli("exec", "-it", name, "sh"), stdin=theirs, stdout=theirs, stderr=theirs)
    read_until(ours, b"# ")
    os.write(ours, b"until stty size | grep 177; do sleep 0.1; done; sh -c 'cat /www/index.html; exec sleep 600'\n")
    read_until(ours, b"31 177\r\nhello")
    os.write(ours, b"\x03")
    read_until(ours, b"# ")
    os.write(ours, b'test -c "$(tty)" && exit 4; exit 5\n')
    assert shell.wait(60) == 4, "the shell's status"
    os.close(ours)
    os.close(theirs)


def test_cp_and_port_forward() -> None:
    agent = shared().agent
    for kind in KINDS:
        name, port = agent.start(SERVER, info(kind, shared().image, ("bridge",)), cpus=1), free_port()
        agent.running(name)
        subprocess.run(agent.cli("cp", f"{ROOT}/VERSION", f"{name}:/www/version"), check=True, timeout=120)
        with subprocess.Popen(agent.cli("port-forward", name, f"{port}:80")) as forward:
            try:
                url = f"http://127.0.0.1:{port}/version"
                wait_for("the forwarded port", lambda: web.status_of(url) == 200, 120, 0.5)
                assert web.request("GET", url).text == Path(ROOT, "VERSION").read_text(), "the file"
            finally:
                forward.terminate()
        agent.stop(name)


def test_exec_logs_and_stats() -> None:
    agent = shared().agent
    for kind in KINDS:
        name = agent.start(f"mkfifo /tmp/say; cat /tmp/say & echo first; {SERVER}", info(kind, shared().image), cpus=1)
        agent.running(name)
        logs = subprocess.Popen(agent.cli("logs", "-f", name), stdout=subprocess.PIPE)
        assert logs.stdout is not None
        read_until(logs.stdout.fileno(), b"first")
        assert inside(agent, name, "echo second >/tmp/say; wc -c; echo bad >&2; exit 3", "x" * 1000000) == \
            (3, "1000000", "bad"), "exec"
        read_until(logs.stdout.fileno(), b"second")
        logs.terminate()
        logs.communicate()
        at_a_terminal(agent, name)
        contains("stats", subprocess.check_output(agent.cli("stats", name), text=True), name)
        usage, = json.loads(subprocess.check_output(agent.cli("stats", name, "--json")))
        used = usage["statistics"]
        assert (usage["cpus_used"] >= 0, 0 < used["mem_rss_bytes"] < used["mem_limit_bytes"],
                used["mem_limit_bytes"]) == (True, True, 32 << 20), f"measured: {usage}"
        agent.stop(name)


def test_limits_follow_a_custom_executor() -> None:
    """The executor subscribes and then only listens; each task that it is sent raises its container's limits."""
    m = shared()
    for kind in KINDS:
        ids = {"executor_id": {"value": kind}, "framework_id": {"value": m.framework.id}}
        call = json.dumps({"type": "SUBSCRIBE", **ids, "subscribe": {}})
        executor = {**ids, "container": info(kind, m.image), "resources": scalars(cpus=0.5, mem=32), "command": {
            "value": f"wget -qO /dev/null --header 'Content-Type: application/json' --post-data '{call}' "
                     "http://$MESOS_AGENT_ENDPOINT/api/v1/executor & "
                     f"until [ -e $MESOS_SANDBOX/go ]; do {LIMITS}; sleep 0.1; done"}}
        for want in (f"{64 << 20} 60000", f"{96 << 20} 70000"):
            one = m.agent.task("", command=None, executor=executor)
            m.agent.accept({"type": "LAUNCH", "launch": {"task_infos": [one]}})
            wait_for(f"the limits {want}", lambda: want in m.agent.output(kind))
        (m.agent.sandbox(kind) / "go").touch()
        m.agent.end(one["name"])


def test_web_server_by_the_scheduler() -> None:
    m, port = shared(), free_port()
    image = m.registry.push("nginx", Cmd=["sh", "-c", SERVER])
    dns = {"nameservers": [HOST_ADDRESS]}
    agent = Agent(m, attributes="use:web", resources="cpus:4;mem:1024;ports:[10500-10599]", docker_config=None,
                  default_container_dns=json.dumps({"mesos": [{"network_mode": "CNI", "dns": dns}],
                                                    "docker": [{"network_mode": "BRIDGE", "dns": dns}]}))
    names = m.cluster.add("dns", "paddock-dns", port, {"zk": m.cluster.zk, "listener": HOST_ADDRESS, "httpport": port,
                                                       "externalon": "false"})
    login = Path(m.folder, "secrets/.dockercfg")
    login.parent.mkdir()
    login.write_text(logins(m.registry.host))
    key = login.with_name("key")
    login.with_name("crt").write_text("public")
    # A scheduler that has a gateway's address keeps secret files current. These come from its directory.
    marathon = Marathon(m.cluster, flags={"secrets_dir": login.parent, "gateway": f"127.0.0.1:{free_port()}"})
    for kind in KINDS:
        app = json.loads(Path(ROOT, "examples/apps/docker.json").read_text())
        app.update(id=f"/web-{kind}", instances=1, constraints=[["use", "CLUSTER", "web"]],
                   backoffSeconds=300)
        app["container"].update(type=kind.upper(), docker={"image": image})
        app["healthChecks"][0].update(intervalSeconds=1, delaySeconds=0, maxConsecutiveFailures=0)
        key.write_text("the first value")
        app["secrets"] = {"key": {"source": key.name}, "crt": {"source": "crt"}}
        app["container"]["volumes"] = [{"containerPath": f"/etc/{name}", "secret": name} for name in ("key", "crt")]
        if kind == "mesos":
            app["container"]["docker"]["pullConfig"] = {"secret": "login"}
            app["secrets"]["login"] = {"source": login.name}
        else:
            app["fetch"] = [{"uri": f"file://{login}"}]
        made = subprocess.check_output(["curl", "-sS", "--fail-with-body", f"{marathon.url}/v2/apps", "--json", "@-"],
                                       input=json.dumps(app), text=True)
        marathon.wait_deployment(json.loads(made)["deployments"][0]["id"])
        task, = marathon.tasks(app["id"])
        key.write_text("changed")
        assert page(f"http://127.0.0.1:{task['ports'][0]}/") == "hello", "by its port"
        name = f"web-{kind}.marathon.containerip.dcos.thisdcos.directory"
        fetch = f"until wget -qO- http://{name}/; do sleep 0.1; done"
        assert agent.run(f"timeout 60 sh -c '{fetch}'", info(kind, image, ("bridge",))) == "hello", "by its name"
        assert inside(agent, task["id"], LIMITS)[1] == f"{64 << 20} 10000", "its limits"
        inside(agent, task["id"], UNTIL_THROTTLED)
        assert agent.statistics(task["id"])["cpus_nr_throttled"] > 0, "throttled"
        wait_for("its changed secret", lambda: inside(agent, task["id"], "cat /etc/key")[1] == "changed", 120, 1)
        assert inside(agent, task["id"], "cat /etc/crt")[1] == "public", "the secret whose mount sorts first"
        inside(agent, task["id"], HOG)
        failure: Json = wait_for("its failure",
                                 lambda: marathon.get(f"/v2/apps/web-{kind}")["app"].get("lastTaskFailure"))
        contains("its failure", failure["message"], "Memory limit exceeded", "OOM", "64MB")
    framework_id = marathon.get("/v2/info")["frameworkId"]
    for daemon in (names, *marathon.schedulers):
        daemon.kill()
    m.cluster.operator({"type": "TEARDOWN", "teardown": {"framework_id": {"value": framework_id}}})
