"""Three servers and one client of Nomad, without its waits between restarts and batches, and without its searches for
updates, clouds, Consul, Vault and Docker."""
import json
import ssl
import subprocess
from pathlib import Path
from typing import Any

from lab import conda
from lab.basics import wait_for
from side import Leader, Side

SERVERS, CLIENT = (0, 1, 2), 3
HTTP_PORT, RPC_PORT, SERF_PORT = 14640, 14650, 14660    # plus the agent's number
CLIENT_OPTIONS = {"fingerprint.denylist": "env_aws,env_gce,env_azure,env_digitalocean,consul,vault",
                  "driver.allowlist": "raw_exec"}


class Nomad(Side):
    title = f"Nomad {conda.VERSIONS['nomad']}"

    def __init__(self, folder: Path, secure: bool) -> None:
        """Makes the certificates, so that their time does not count for the start."""
        super().__init__(folder, secure)
        self.program = conda.program("nomad")
        self.agents: dict[int, "subprocess.Popen[bytes]"] = {}
        self.url = self.url_of(0)
        for words in ("ca create", "cert create -server", "cert create -client", "cert create -cli") if secure else ():
            subprocess.run([self.program, "tls", *words.split()], cwd=folder, check=True, capture_output=True)
        if secure:
            self.tls = ssl.create_default_context(cafile=folder / "nomad-agent-ca.pem")

    def url_of(self, number: int) -> str:
        return f"{self.scheme}://127.0.0.1:{HTTP_PORT + number}"

    def config_of(self, number: int) -> dict[str, Any]:
        kind = "client" if number == CLIENT else "server"
        config: dict[str, Any] = {
            "name": f"{kind}{number}", "data_dir": str(self.folder / f"data{number}"), "bind_addr": "127.0.0.1",
            "advertise": dict.fromkeys(("http", "rpc", "serf"), "127.0.0.1"), "disable_update_check": True,
            "ports": {"http": HTTP_PORT + number, "rpc": RPC_PORT + number, "serf": SERF_PORT + number},
            "consul": dict.fromkeys(("auto_advertise", "server_auto_join", "client_auto_join"), False)}
        if number == CLIENT:
            config["client"] = {"enabled": True, "servers": [f"127.0.0.1:{RPC_PORT + n}" for n in SERVERS],
                                "network_interface": "lo", "cpu_total_compute": 4000, "options": CLIENT_OPTIONS,
                                "gc_max_allocs": 1000, "gc_disk_usage_threshold": 100}
            config["plugin"] = {"raw_exec": {"config": {"enabled": True}}}
        else:
            config["server"] = {"enabled": True, "bootstrap_expect": len(SERVERS), "server_join": {
                "retry_join": [f"127.0.0.1:{SERF_PORT + n}" for n in SERVERS], "retry_interval": "100ms"}}
        if self.secure:
            config["acl"] = {"enabled": True}
            config["tls"] = {"http": True, "rpc": True, "verify_server_hostname": True,
                             "ca_file": "nomad-agent-ca.pem", "cert_file": f"global-{kind}-nomad.pem",
                             "key_file": f"global-{kind}-nomad-key.pem"}
        return config

    def start_agents(self, *numbers: int) -> None:
        for number in numbers:
            if number not in self.agents or self.agents[number].poll() is not None:
                (self.folder / f"{number}.json").write_text(json.dumps(self.config_of(number)))
                with open(self.folder / f"{number}.log", "ab") as log:
                    self.agents[number] = subprocess.Popen([self.program, "agent", f"-config={number}.json"],
                                                           cwd=self.folder, stdout=log, stderr=log)

    def start(self) -> None:
        self.start_agents(*SERVERS)
        self.leader_number()    # A client that finds no leader waits up to half a minute before it asks again.
        self.start_agents(CLIENT)
        if self.secure:
            answer = wait_for("the first token", lambda: self.call("POST", f"{self.url}/v1/acl/bootstrap"))
            self.login = {"X-Nomad-Token": answer.json()["SecretID"]}

    def leader_number(self) -> int:
        url = f"{self.url}/v1/status/leader"
        address: str = wait_for("a leader", lambda: said.json() if (said := self.call("GET", url)) else None)
        return int(address.rpartition(":")[2]) - RPC_PORT

    def restore(self) -> None:
        def healthy() -> bool:
            answer = self.call("GET", f"{self.url}/v1/operator/autopilot/health")
            return answer is not None and answer.json()["FailureTolerance"] == 1

        self.start_agents(*SERVERS)
        wait_for("three healthy servers", healthy, 90, 0.2)
        self.url = self.url_of(self.leader_number())

    def submit(self, name: str, command: str, count: int, url: str = "", seconds: float = 10) -> bool:
        task = {"Name": "task", "Driver": "raw_exec", "Config": {"command": "/bin/sh", "args": ["-c", command]},
                "Resources": {"CPU": 20, "MemoryMB": 32}}
        group = {"Name": "group", "Count": count, "Tasks": [task], "Update": {"MaxParallel": 0},
                 "RestartPolicy": {"Delay": 0}, "EphemeralDisk": {"SizeMB": 110}}
        job = {"ID": name, "Type": "service", "Datacenters": ["*"], "TaskGroups": [group]}
        return self.call("POST", f"{url or self.url}/v1/jobs", {"Job": job}, seconds) is not None

    def remove(self, name: str) -> None:
        wait_for("the removal", lambda: self.call("DELETE", f"{self.url}/v1/job/{name}?purge=true"))

    def leader(self) -> Leader:
        number = self.leader_number()
        return Leader([self.agents[number].pid], [port + number for port in (HTTP_PORT, RPC_PORT, SERF_PORT)],
                      [self.url_of(other) for other in SERVERS if other != number])

    def stop(self) -> None:
        for agent in self.agents.values():
            agent.kill()
            agent.wait()
