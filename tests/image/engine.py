"""The Docker Engine as an extension of a booted node."""
from guide import Operator, app_call
from lab.scenarios import expect, scenario
from machine import TASK, Rack
from releases import extension, release
from tasks import IMAGE, ONCE, page, serve_image

FEATURES = "cat /var/lib/paddock/agent/containerizer/features"
SERVER = b"""#!/bin/sh
echo "$(cat /proc/self/attr/current /sys/fs/cgroup/memory.max)" >/www/facts
exec httpd -f -h /www
"""


@scenario
def engine_extension() -> None:
    with Rack() as rack, serve_image(machine := rack.add(release("1.0")), SERVER) as settings:
        operator = Operator(rack)
        (rack.folder / "daemon.json").write_text('{"bip": "172.30.0.1/24"}')
        operator.start_single(machine, *settings, f"file.daemon.json=@{rack.folder}/daemon.json")
        operator.healthy(machine)
        operator.follow("Docker Engine", ENGINE=extension("docker").update)
        machine.booted()
        expect("extensions", operator.healthy(machine)["slot"]["extensions"], {"docker": "1.0"})
        expect(f"the agent has found it ({machine.shell('journalctl -b -u docker -u paddock-agent')})",
               "docker" in machine.shell(FEATURES), True)
        expect("its settings", "172.30.0.1/24" in machine.shell("ip address show docker0"), True)

        machine.shell("systemctl mask --runtime --now docker && systemctl restart paddock-agent")
        expect("an Engine that does not start", "docker" in machine.shell(FEATURES), False)
        machine.shell("systemctl unmask --runtime docker && systemctl start docker")
        machine.wait("the agent to find a late Engine", lambda: "docker" in machine.shell(FEATURES), 3)

        container = {"type": "DOCKER", "docker": {"image": IMAGE},
                     "portMappings": [{"containerPort": 80, "hostPort": TASK}]}
        app_call(machine, "PUT", "nginx", {"cpus": 0.5, "mem": 64, "user": "root", **ONCE, "container": container,
                                           "networks": [{"mode": "container/bridge"}]})
        profile, memory = page(machine, "facts")
        expect("profile and memory", (profile, int(memory) >> 20), ("docker-default (enforce)", 64))

        machine.shell("printf 9 | dd of=/var/lib/paddock/extensions/docker.bundle bs=1 seek=26 conv=notrunc")
        operator.node("reboot", machine)
        machine.booted()
        machine.see("extension docker is left out")
        expect("an altered one", operator.healthy(machine)["slot"]["extensions"], {"docker": None})
        expect("removal", operator.node("extend", machine, "--remove", "docker").returncode, 0)
        expect("after it", operator.healthy(machine)["slot"]["extensions"], {})
