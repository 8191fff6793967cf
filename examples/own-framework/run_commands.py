#!/usr/bin/env python3
"""A framework that runs each argument as a shell command, and tries a failed one three times.

    python3 run_commands.py 'echo one' 'echo two'

It talks to the cluster through `paddock framework`, and so uses the same cluster and login as `paddock`.
"""
import json
import subprocess
import sys
from dataclasses import dataclass
from typing import Any

ATTEMPTS = 3
NEEDS = {"cpus": 0.1, "mem": 32}
UNDER_WAY = {"TASK_STAGING", "TASK_STARTING", "TASK_RUNNING", "TASK_KILLING"}

Json = dict[str, Any]


@dataclass
class Command:
    line: str
    failures: int = 0


class Scheduler:
    def __init__(self, lines: list[str]) -> None:
        self.waiting = [Command(line) for line in lines]
        self.running: dict[str, Command] = {}     # by task id
        self.launches = 0
        self.unfinished = len(lines)
        self.driver = subprocess.Popen(["paddock", "framework"], text=True, encoding="utf-8",
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def call(self, kind: str, **body: Any) -> None:
        call = {"type": kind, kind.lower(): body} if body else {"type": kind}
        print(json.dumps(call), file=self.driver.stdin, flush=True)

    def on_subscribed(self) -> None:
        """Updates may have been lost while there was no master, so this asks for the state of each task."""
        self.call("RECONCILE", tasks=[{"task_id": {"value": task_id}} for task_id in self.running])

    def on_offer(self, offer: Json) -> None:
        free = {name: sum(r["scalar"]["value"] for r in offer["resources"] if r["name"] == name) for name in NEEDS}
        room = min(round(free[name] * 1000) // round(need * 1000) for name, need in NEEDS.items())
        tasks: list[Json] = []
        while self.waiting and len(tasks) < room:
            self.launches += 1
            task_id = f"command-{self.launches}"    # each attempt needs a new id
            command = self.running[task_id] = self.waiting.pop(0)
            tasks.append({"name": task_id, "task_id": {"value": task_id}, "agent_id": offer["agent_id"],
                          "command": {"value": command.line},
                          "resources": [{"name": name, "type": "SCALAR", "scalar": {"value": need}}
                                        for name, need in NEEDS.items()]})
        if not self.waiting:
            self.call("SUPPRESS")
        if tasks:
            self.call("ACCEPT", offer_ids=[offer["id"]],
                      operations=[{"type": "LAUNCH", "launch": {"task_infos": tasks}}])
        else:
            self.call("DECLINE", offer_ids=[offer["id"]])

    def on_update(self, status: Json) -> None:
        task_id = status["task_id"]["value"]
        if status["state"] in UNDER_WAY or task_id not in self.running:     # an update can arrive twice
            return
        command = self.running.pop(task_id)
        if status["state"] == "TASK_FINISHED":
            print(f"finished: {command.line}", flush=True)
            self.unfinished -= 1
            return
        if status.get("reason") != "REASON_CONTAINER_PREEMPTED":    # an eviction is not the command's fault
            command.failures += 1
        again = command.failures < ATTEMPTS
        print(f"{'retrying' if again else 'failed'}: {command.line} ({status.get('message', status['state'])})",
              flush=True)
        if again:
            self.waiting.append(command)
            self.call("REVIVE")

    def run(self) -> None:
        self.call("SUBSCRIBE", framework_info={"name": "run-commands", "failover_timeout": 60, "checkpoint": True})
        for line in self.driver.stdout or []:
            event = json.loads(line)
            if event["type"] == "SUBSCRIBED":
                self.on_subscribed()
            elif event["type"] == "OFFERS":
                for offer in event["offers"]["offers"]:
                    self.on_offer(offer)
            elif event["type"] == "UPDATE":
                self.on_update(event["update"]["status"])
            if not self.waiting and not self.running:
                self.call("TEARDOWN")
                break
        self.driver.communicate()


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit("usage: run_commands.py COMMAND...")
    scheduler = Scheduler(sys.argv[1:])
    scheduler.run()
    sys.exit(1 if scheduler.unfinished else 0)
