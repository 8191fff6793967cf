"""The bundled packages with their defaults: their images, their passwords and their znodes."""
import contextlib
import json
import re
import subprocess
from typing import Iterator

from agent.container import images
from lab import reference_apps as apps
from lab.basics import need
from lab.machines import OWN_ADDRESS, need_packages
from lab.reference import ReferenceCluster
from lab.scenarios import expect, scenario
from promises import SMALL, deployed, shared_cluster
from promises.teams import exec_as

need_packages("docker-registry", "patroni", "python3-kazoo")
SKOPEO = need("/usr/bin/skopeo", "skopeo")


@contextlib.contextmanager
def installed(name: str, service: str, team: str = "") -> Iterator[str]:
    """Yields the notes of the install."""
    try:
        yield shared_cluster().paddock(f"package install {name} --app-id {service} {apps.OWN_PROGRAMS}", team)
    finally:
        shared_cluster().paddock(f"package uninstall {service} --volumes --yes", team)


def push(cluster: ReferenceCluster, team: str, name: str) -> str:
    """Pushes an image whose file /author names the team, and returns the errors. It checks the gateway's identity."""
    source = cluster.registry.push(f"by-{team or 'nobody'}", images.layer({"author": f"by {team}".encode()}),
                                   Env=["PATH=/bin"])
    gateway, folder = cluster.controls[0], cluster.site.folder / "certs.d"
    folder.mkdir(exist_ok=True)
    (folder / "ca.crt").write_text(gateway.read("/etc/paddock/node/ca.pem"))
    login = f"--dest-creds={apps.TEAMS[team]}:{apps.password_of(apps.TEAMS[team])}" if team else "--dest-no-creds"
    return subprocess.run([SKOPEO, "--insecure-policy", "copy", "--src-tls-verify=false", login,
                           f"--src-creds={images.USER}:{images.PASSWORD}", f"--dest-cert-dir={folder}",
                           f"docker://{source}", f"docker://{gateway.ip}:9443/registry/{name}"],
                          env=dict[str, str](), capture_output=True, text=True, timeout=300).stderr


def wait_pulled(cluster: ReferenceCluster, image: str, says: str) -> None:
    cluster.controls[0].wait_says(cluster.command(f"run --mem 32 --pull --image {image} 'cat /author'", "shop"), says)


@scenario
def a_team_cannot_replace_anothers_images() -> None:
    cluster = shared_cluster()
    control = cluster.controls[0]
    with installed("registry", "/registry"):
        task = cluster.api("/marathon/v2/apps/registry/tasks")["tasks"][0]
        for port in task["ports"]:
            control.run(f"curl -s -m 20 http://{task['host']}:{port}/v2/ || true", says="to an HTTPS server")
        # The third port wants a client certificate. Its refusal reaches curl while that sends (55) or receives (56).
        for port, path in zip(task["ports"], ("", "", "/gateway")):
            control.run(f"! curl -fsSk -m 20 -X POST https://{task['host']}:{port}{path}/v2/shop/web/blobs/uploads/",
                        says=r"\(5[56]\)" if path else "error: 40[15]")
        expect("the owner's push", push(cluster, "shop", "shop/web:1"), "")
        expect("another team's own push", push(cluster, "blog", "blog/web:1"), "")
        for team, name in ("blog", "shop/web:1"), ("blog", "web:1"), ("blog", "blogs/web:1"), ("", "shop/web:1"):
            said = push(cluster, team, name)
            expect(f"{team} is refused at {name}: {said}", bool(re.search("403|401|denied|auth", said)), True)
        wait_pulled(cluster, "127.0.0.1:15000/shop/web:1", "by shop")
        for machine in cluster.machines:
            machine.wait_says("curl -fsS -m 20 127.0.0.1:15000/v2/blog/web/tags/list", '"1"')


@scenario
def a_team_cannot_use_a_packages_password() -> None:
    cluster = shared_cluster()
    show = "paddock app show /blog/reader --json; paddock app show /blog/reader || true"
    with installed("registry", "/registry"), contextlib.ExitStack() as cleanup:
        cluster.deploy({"id": "/blog/reader", **SMALL, "cmd": "exec sleep 6000", "env": {"S": {"secret": "s"}},
                        "secrets": {"s": {"source": "registry-password"}}}, "--no-wait")
        cleanup.callback(cluster.paddock, "app rm /blog/reader")
        said = cluster.controls[0].wait_says(show, "paddock secret share|TASK_RUNNING")
        expect("another team's task has the password", "TASK_RUNNING" in said, False)
        cluster.paddock("secret share registry-password /blog", "blog", status=4)
        cluster.paddock("secret share registry-password /blog/reader")
        cluster.controls[0].wait_says(show, "TASK_RUNNING")


@scenario
def a_stranger_cannot_configure_a_package() -> None:
    cluster = shared_cluster()
    control, znode = cluster.controls[0], "/dcos-service-shop__orders"
    stranger = f"setpriv --reuid=65534 --clear-groups --regid=65534 env HOME=/ paddock zk --server {control.ip}:2181"
    control.run(f"{stranger} create {znode}")
    cluster.paddock(f"package install postgres-ha --app-id shop/orders --no-wait {apps.OWN_PROGRAMS}", "shop",
                    status=1, says="somebody else's")
    cluster.paddock(f"zk rm -r {znode}")
    with installed("postgres-ha", "/shop/orders", "shop"):
        control.run(f"{stranger} set {znode}/patroni/config {{}}", 4)
        member = cluster.tasks("/shop/orders")[0]
        relay = re.findall(r"PADDOCK_STORE_RELAY=([^\0]+)", (member.process / "environ").read_text())[0]
        read = f"paddock zk get {znode}/patroni/config --server {relay}"
        exec_as("shop", member.id, read, says="synchronous_mode")
        with deployed({"id": "/blog/beside", "cmd": "exec sleep 6000",
                       "constraints": [["hostname", "IS", member.machine.ip]]}):
            exec_as("blog", "/blog/beside", f"{read} --timeout 3s", status=3)
        ports = re.findall(r":(2\d81) .*(?:paddock-exec|python)", member.machine.run("ss -Htnp state established"))
        expect("the store's ports that the member uses", set(ports), {"2281"})
        unknown = [json.loads(line) for line in control.attempt("paddock client check --json").stdout.splitlines()]
        expect("the clients that a closed store would refuse", {each["address"].split(":")[0] for each in unknown},
               {OWN_ADDRESS})
