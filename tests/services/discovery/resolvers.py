"""The name servers that an agent gives to its tasks."""
import os
from pathlib import Path

from lab.basics import task_ports, wait_for
from lab.cluster import Cluster
from lab.marathon import Marathon
from lab.scenarios import expect, scenario


@scenario
def dns_of_tasks() -> None:
    if os.geteuid() != 0:
        print("NOT RUN: dns-of-tasks needs root, for the tasks' mount namespaces")
        return
    with Cluster(agents=0) as cluster:
        listed, before = Path(cluster.folder, "resolv.conf"), Path("/etc/resolv.conf").read_text()
        cluster.add_agent({"resources": f"cpus:4;mem:4096;{task_ports()}", "isolation": "filesystem/linux",
                           "launcher": "linux", "paddock.resolvConf": listed})
        marathon = Marathon(cluster)

        def servers_of(name: str) -> list[str]:
            seen = Path(cluster.folder, name)
            marathon.deploy({"id": name, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 0,
                             "cmd": f"cat /etc/resolv.conf >{seen}.new; mv {seen}.new {seen}; exec sleep 600"})
            wait_for(f"the file of {name}", seen.exists)
            return [line for line in seen.read_text().splitlines() if line.startswith("nameserver")]

        expect("without the file", servers_of("first"), [x for x in before.splitlines() if x.startswith("nameserver")])
        listed.write_text("nameserver 127.0.77.1\nnameserver 127.0.77.2\n")
        expect("with the file", servers_of("second"), listed.read_text().splitlines())
        expect("the machine's own file", Path("/etc/resolv.conf").read_text(), before)
