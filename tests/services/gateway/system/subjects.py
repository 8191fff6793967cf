"""The app, pod, job and package on which the tests of DC/OS's routes work."""
import base64
import json
from pathlib import Path

from lab import web
from lab.basics import wait_for
from lab.secure import SecureCluster

SMALL = {"cpus": 0.1, "mem": 32}
APP: web.Json = {"id": "/shop/web", **SMALL, "labels": {"DCOS_PACKAGE_FRAMEWORK_NAME": "web"},
                 "cmd": "printf note >notes; seq -f 'line %g' 30; exec sleep 600"}
POD = {"id": "/shop/pod", "containers": [{"name": "main", "resources": SMALL, "exec": {
    "command": {"shell": "echo in the pod; exec sleep 600"}}}]}
GROUP: web.Json = {"id": "/batch", "enforceRole": True,
                   "apps": [{"id": "one", "cmd": "exec sleep 600", **SMALL, "instances": 0}]}
JOB: web.Json = {"id": "shop.report", "run": {"cmd": "exec sleep 600", **SMALL, "disk": 0}}
SCHEDULE = {"id": "nightly", "cron": "0 3 29 2 *", "enabled": True, "concurrencyPolicy": "ALLOW"}
TEMPLATE = json.dumps({"id": "/hello", "cmd": "exec sleep 600", **SMALL})
ABOUT: web.Json = {"packagingVersion": "3.0", "version": "1.0", "releaseVersion": 0, "maintainer": "nobody",
                   "description": "For a test", "tags": ["test"]}
REPOSITORY = {"packages": [{**ABOUT, "name": "hello", "config": {"type": "object", "properties": {}},
                            "marathon": {"v2AppMustacheTemplate": base64.b64encode(TEMPLATE.encode()).decode()}}]}


def offer_plugin(cluster: SecureCluster, url: str) -> None:
    """Adds a repository from which `dcos cluster setup` installs its plugin."""
    file = Path(cluster.folder, "plugin.json")
    binary = {"kind": "zip", "url": url, "contentHash": []}
    file.write_text(json.dumps({"packages": [{
        **ABOUT, "name": "dcos-core-cli", "resource": {"cli": {"binaries": {"linux": {"x86-64": binary}}}}}]}))
    cluster.paddock("package", "repo", "add", "plugin", file.as_uri())


def running_task(cluster: SecureCluster, name: str) -> web.Json:
    def found() -> list[web.Json]:
        tasks = cluster.get(cluster.url("master.1") + "/tasks")["tasks"]
        return [task for task in tasks if task["name"] == name and task["state"] == "TASK_RUNNING"]
    return wait_for(f"the task {name}", found, 120, 0.2)[0]


def wait_printed(cluster: SecureCluster, task: str, text: str) -> None:
    url = f"{cluster.url('gateway.1')}/system/v1/logs/v2/task/{task}/file/stdout"
    wait_for(f"{task} to print {text}", lambda: text in cluster.request("GET", url, identity=cluster.admin).text, 120)


def names_in(cluster: SecureCluster) -> dict[str, str]:
    """Waits for APP and POD, and returns the ids that differ from one cluster to the next."""
    task, in_pod = running_task(cluster, "web.shop"), running_task(cluster, "main")
    wait_printed(cluster, task["id"], "line 30")
    wait_printed(cluster, in_pod["id"], "in the pod")
    return {"agent_folder": str(Path(cluster.dir, "agent.1", "work")),
            "task": task["id"], "pod_task": in_pod["id"], "agent": task["slave_id"], "framework": task["framework_id"],
            "container": task["statuses"][-1]["container_status"]["container_id"]["value"],
            "pod_container": in_pod["statuses"][-1]["container_status"]["container_id"]["value"]}
