"""A team's operator ships examples/shop. A good update, a broken update and a rollback fail no request.

The shop also comes back with its rows after a power cut, and from a backup.
"""
import http.client
import os
import re
import socket
import ssl
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from agent.container.images import AUTH, MEDIA, Registry
from lab import images, web
from lab.basics import ROOT
from lab.machines import INIT_PLAIN, new_site
from lab.reference import REGISTRY, ReferenceCluster, reference_cluster
from lab.reference_clients import TIMEOUT_SECONDS, Client

pytestmark = [pytest.mark.release, pytest.mark.needs("machines")]
EXAMPLE = Path(ROOT, "examples/shop")
# The reference cluster has apps of its own in /shop, and at shop.example.com.
GROUP, HOST = "shop/example", "store.example.com"


def push_images(registry: Registry) -> None:
    for name, tag in set(re.findall(r"image: .*/(\w+):(\w+)", (EXAMPLE / "compose.yaml").read_text())):
        images.push(registry, name)
        latest = web.request("GET", f"{registry.daemon.url}/v2/{name}/manifests/latest", None, {
            "Authorization": f"Basic {AUTH}", "Accept": MEDIA + "distribution.manifest.list.v2+json"})
        registry.index(name, tag, *latest.json()["manifests"])


class Visitor(Client):
    def __init__(self, cluster: ReferenceCluster) -> None:
        super().__init__(HOST, lambda: [machine.ip for machine in cluster.running()])
        machine = cluster.machines[0]
        machine.run(f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={HOST} "
                    "-keyout /root/key.pem -out /root/cert.pem")
        certificate = machine.read("/root/cert.pem")
        cluster.paddock("secret set certificates/store", stdin=certificate + machine.read("/root/key.pem"))
        self.tls = ssl.create_default_context(cadata=certificate)

    def page(self, address: str) -> tuple[str, str]:
        """Returns the app's first word, and the header that nginx adds."""
        with closing(http.client.HTTPConnection(HOST)) as connection:
            connection.sock = self.tls.wrap_socket(socket.create_connection((address, 443), TIMEOUT_SECONDS),
                                                   server_hostname=HOST)
            connection.request("GET", "/")
            answer = connection.getresponse()
            body = answer.read().decode()
        if answer.status != 200 or "visitor" not in body:
            raise http.client.HTTPException(f"{answer.status} {body[:60]}")
        return body.split()[0], answer.getheader("Release", "1")

    def send(self, number: int, address: str) -> None:
        self.page(address)


def change_and_go_back(cluster: ReferenceCluster, visitor: Visitor) -> None:
    machine = cluster.machines[0]
    apply(cluster, says="nothing changes")
    machine.run("cd /root/shop; sed -i s/Welcome/Hello/ app.py; sed -i '2i add_header Release 2;' nginx.conf")
    apply(cluster, says="add_header Release 2")
    assert visitor.page(machine.ip) == ("Hello", "2"), "the page after the update"

    machine.run("sed -i 's/^import socket/import sockets/' /root/shop/app.py")
    apply(cluster, 1, "No module named 'sockets'")
    assert visitor.page(machine.ip) == ("Hello", "2"), "the page after the broken update"

    print(cluster.paddock(f"app history {GROUP}", "shop"))
    cluster.paddock(f"app rollback --group {GROUP}", "shop")
    assert visitor.page(machine.ip) == ("Welcome", "1"), "the page after the rollback"


def apply(cluster: ReferenceCluster, status: int = 0, says: str = "") -> None:
    print(cluster.paddock(f"apply /root/shop --project {GROUP}", "shop", status=status, says=says), flush=True)


def ship(cluster: ReferenceCluster) -> Visitor:
    machine, visitor = cluster.machines[0], Visitor(cluster)
    push_images(cluster.registry)
    for name in ("compose.yaml", "nginx.conf", "app.py"):
        machine.write(f"/root/shop/{name}", (EXAMPLE / name).read_text())
    machine.write("/root/shop/.env", f"REGISTRY={REGISTRY}\nSHOP_HOST={HOST}\nDB_PASSWORD='a password'\n")
    apply(cluster, says=f"https://{HOST}")
    cluster.site.wait("all balancers", lambda: all(map(visitor.works, visitor.addresses())))
    return visitor


def test_operator_ships_the_shop() -> None:
    assert len((EXAMPLE / "compose.yaml").read_text().splitlines()) <= 45, "the example is short"
    with reference_cluster(int(os.environ.get("CONTROLS", 3)), 1) as cluster:
        visitor = ship(cluster)
        cluster.paddock("job run shop.example.cleanup", "shop", says="DELETE 0")
        visitor.start(0.1)
        try:
            change_and_go_back(cluster, visitor)
        finally:
            visitor.stop()
        print(f"{len(visitor.requests)} requests")
        assert visitor.failed() == [], "failed requests"
        cluster.expect_no_failed_request()
        cluster.paddock(f"app rm --group {GROUP}", "shop")  # The last check cannot find nginx's and Redis's tasks.


def test_shop_comes_back() -> None:
    psql = f"paddock exec /{GROUP}/db -- psql -At -U postgres -c"
    repository = "/srv/backups --password-file <(echo a long enough passphrase)"

    def check_shop() -> None:
        machine.wait_says(f"{psql} 'SELECT id FROM carts'", "^42\n")
        site.wait("the shop", lambda: visitor.works(machine.ip))
        apply(cluster, says="nothing changes")
        machine.run("paddock job run shop.example.cleanup", says="DELETE 0")

    with new_site() as site, ExitStack() as cleanup:
        cluster = ReferenceCluster(site, cleanup)
        cluster.set_up(controls=1, workers=0)
        machine, visitor = cluster.machines[0], ship(cluster)
        for client in cluster.clients:
            client.stop()
        machine.run(f"{psql} 'INSERT INTO carts VALUES (42)'")
        machine.power_off()
        machine.boot()
        check_shop()

        machine.run(f"mkdir -p /srv/backups; paddock backups schedule {repository} --volumes /{GROUP} "
                    "--exclude-volumes /shop/db")
        machine.wait_says("paddock backups run --here", "the volumes of 2 services")
        machine.run(f"paddock cluster leave --force --yes; {INIT_PLAIN}")
        machine.run(f"paddock backups restore {repository}", says="the volumes of 2 services")
        check_shop()
        machine.run(f"paddock app rm --group {GROUP}")
        assert "shop.example" not in machine.run("paddock job list"), "jobs of the removed shop"
