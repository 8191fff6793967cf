"""The balancer's certificates from secrets, and from Pebble, an ACME server on loopback."""
import base64
import contextlib
import os
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPSConnection
from pathlib import Path

import pytest

from lab import web
from lab.basics import free_port, need, wait_for
from lab.cluster import Cluster
from lab.daemon import Daemon
from lab.pebble import Pebble, self_signed, served
from lab.secure import SecureCluster
from services.discovery.test_balancing import Front, add_agent, app
from services.discovery.test_names import NameServer

pytestmark = [pytest.mark.release, pytest.mark.needs("root")]
PATIENCE_SECONDS = 240
HOST = "leader.mesos"   # the cluster's own DNS server tells Pebble that this is 127.0.0.1
ROUTE = "/secrets/v1/certificates"


def wait_served(port: int, name: str, authority: str) -> bytes:
    return wait_for(f"a certificate for {name}", lambda: served(port, name, authority), PATIENCE_SECONDS, 0.2)


def problems(c: SecureCluster, url: str) -> str:
    return c.request("GET", url + "/problems", identity=c.admin).text


def test_from_secrets() -> None:
    need("/usr/sbin/haproxy", "haproxy")
    https = free_port()
    with SecureCluster(flags={"lb.1": [f"--https_port={https}"]}) as c:
        shop, blog, renewed = (self_signed(Path(c.folder, f"{n}.pem"), name)
                               for n, name in enumerate(("shop.example", "blog.example", "shop.example")))
        for name, value in {"certificates/shop": shop, "certificates/blog": blog.replace("\n", "\r\n"),
                            "certificates/text": "hello", "db": "private"}.items():
            c.paddock("secret", "set", name, stdin=value)
        wait_served(https, "shop.example", shop)
        wait_served(https, "blog.example", blog)
        wait_for("the fault", lambda: problems(c, c.url("lb.1")).count(" is left out: ") == 1)
        c.paddock("secret", "set", "certificates/shop", stdin=renewed)
        wait_served(https, "shop.example", renewed)

        url, balancer = c.url("gateway.1") + ROUTE, c.identity("lb.1")
        assert sorted(c.request("GET", url, identity=balancer).json()["secrets"]) == ["blog", "shop", "text"], \
            "what a balancer gets"
        assert c.request("GET", url, identity=c.identity("agent.1")).status == 403, "an agent"
        writes = [{"name": name, "data": base64.b64encode(b"x").decode(), "revision": 0}
                  for name in ("shop", "acme/../../db", "acme/orders/a.example", "acme/orders/a.example")]
        assert [c.request("PUT", url, body, identity=balancer).status for body in writes] == [400, 400, 204, 409], \
            "a balancer's writes"
        c.paddock("secret", "rm", "certificates/blog")
        wait_for("the removal", lambda: served(https, "blog.example", blog) is None, PATIENCE_SECONDS, 0.2)
        wait_served(https, "shop.example", renewed)


def test_too_many_are_reported() -> None:
    with SecureCluster() as c:
        url, balancer = c.url("gateway.1") + ROUTE, c.identity("lb.1")

        def add(numbers: range) -> None:
            with contextlib.closing(HTTPSConnection("127.0.0.1", c.port("gateway.1"), context=c.tls(c.admin))) as one:
                for number in numbers:
                    one.request("PUT", f"/secrets/v1/secret/default/certificates/{number}", '{"value": "x"}',
                                {"Content-Type": "application/json"})
                    answer = one.getresponse()
                    body = answer.read()  # The connection takes no further request before that.
                    assert answer.status == 201, f"secret {number}: {body!r}"

        def is_reported() -> bool:
            c.request("GET", url, identity=balancer)
            return "some sites have no HTTPS" in c.run("status").stdout

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(add, (range(first, 4000, 8) for first in range(8))))
        assert is_reported() is False, "a report at the limit"
        add(range(4000, 4001))
        wait_for("paddock status to say so", is_reported)


def test_acme_shared() -> None:
    """Two balancers of a secure cluster order one certificate, and both serve it."""
    need("/usr/bin/dehydrated", "dehydrated")
    http, https, port = free_port(), [free_port(), free_port()], free_port()
    c = SecureCluster()
    pebble = Pebble(c.folder, http)
    flags = [f"--{flag}={value}" for flag, value in pebble.flags.items()]
    c.set_flags("lb.1", [*flags, f"--https_port={https[0]}"])
    with c, pebble.running(f"127.0.0.1:{c.port('dns.1', 'dns_port')}") as root:
        second = Daemon("lb.2", c.folder, [
            "paddock-lb", *flags, f"--marathon={c.url('marathon.1')}", f"--security_dir={c.security_dir('lb.1')}",
            "--group=external", "--bind=127.0.0.1", f"--http_port={http}", f"--https_port={https[1]}", "--appid_port=0",
            f"--port={port}", f"--work_dir={c.folder}/lb.2"], port)
        second.start()
        try:
            wait_for("the second balancer", lambda: "lb.reloaded" in second.log())
            web_app = app("/web", VHOST=f"{HOST},nowhere.mesos,nodot", ACME="true", REDIRECT_TO_HTTPS="true")
            c.deploy({**web_app, "cmd": "exec sleep 600", "healthChecks": []})
            first = wait_served(https[0], HOST, root)
            assert wait_served(https[1], HOST, root) == first, "the second balancer's certificate"
            urls = (c.url("lb.1"), f"https://127.0.0.1:{port}")
            wait_for("the server's reason", lambda: any("for nowhere.mesos has failed: " in problems(c, url)
                                                        for url in urls), PATIENCE_SECONDS, 0.2)
            assert (c.log("lb.1") + second.log()).count("lb.acme_order") == 2, "orders"
            assert "no certificate for nodot" in problems(c, urls[0]), "a name that cannot be proved"

            own = self_signed(Path(c.folder, "own.pem"), HOST, rsa=True)
            c.paddock("secret", "set", "certificates/own", stdin=own)
            wait_served(https[1], HOST, own)
            c.paddock("secret", "rm", "certificates/own")
            wait_served(https[1], HOST, root)

            c.kill("gateway.1")
            assert second.stop() == 0, "exit status"
            wait_for("HAProxy to end", lambda: served(https[1], HOST, root) is None)
            second.start()
            assert wait_served(https[1], HOST, root) == first, "the certificate after a start without a gateway"
        finally:
            second.stop()


def test_acme_renewal() -> None:
    """A balancer without a gateway tries again until the server is up, and renews a certificate before it ends."""
    need("/usr/bin/dehydrated", "dehydrated")
    with Cluster(agents=0) as cluster:
        add_agent(cluster)
        http, names = free_port(), NameServer(cluster)
        pebble = Pebble(cluster.folder, http, life_s=30)
        site = Front(cluster, 1, **pebble.flags, **{"acme_retry": "1s", "http-port": str(http)})
        site.deploy(app("/web", VHOST=HOST, ACME="true"))
        wait_for("a failed order", lambda: "has failed" in site.page("/problems"), PATIENCE_SECONDS, 0.2)
        with pebble.running(f"127.0.0.1:{names.port}") as root:
            first = wait_served(site.https, HOST, root)
            wait_for("the renewal", lambda: served(site.https, HOST, root) not in (None, first), PATIENCE_SECONDS, 0.5)
        answer = web.request("GET", f"http://127.0.0.1:{http}/.well-known/acme-challenge/a/b", headers={"Host": HOST})
        assert answer.json()["app"] == "/web", "a path that is no challenge"
        assert site.lb.stop() == 0, "exit status"


def setup_module() -> None:
    os.environ["no_proxy"] = "127.0.0.1"
