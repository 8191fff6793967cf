"""Pebble, Debian's ACME server for tests, on loopback; and the certificates that a port shows."""
import contextlib
import json
import socket
import ssl
import subprocess
from pathlib import Path
from typing import Iterator, Optional

from lab import web
from lab.basics import die_with_parent, free_port, need, wait_for


def self_signed(path: Path, name: str, address: str = "127.0.0.1", rsa: bool = False) -> str:
    """Writes a certificate with its key, and returns both."""
    key = ["rsa:2048"] if rsa else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
    subprocess.run(["openssl", "req", "-x509", "-newkey", *key, "-nodes",
                    "-subj", f"/CN={name}", "-addext", f"subjectAltName=DNS:{name},IP:127.0.0.1,IP:{address}",
                    "-keyout", path, "-out", path], check=True, capture_output=True)
    return path.read_text()


def served(port: int, name: str, authority: str, address: str = "127.0.0.1") -> Optional[bytes]:
    """Returns the certificate for that name, if the port shows one that the authority vouches for."""
    start = authority.index("-----BEGIN CERTIFICATE")
    context = ssl.create_default_context(cadata=authority[start:authority.index("END CERTIFICATE-----") + 20])
    with contextlib.suppress(OSError), socket.create_connection((address, port), 120) as plain:
        with context.wrap_socket(plain, server_hostname=name) as tls:
            return tls.getpeercert(True)
    return None


class Pebble:
    """It looks for the answers to its challenges at `http_port`. Its own certificate is also for `address`."""

    def __init__(self, folder: str, http_port: int, life_s: int = 86400, address: str = "127.0.0.1") -> None:
        self.identity, self.config = Path(folder, "pebble.pem"), Path(folder, "pebble.json")
        self_signed(self.identity, "pebble", address)
        self.port, self.management = free_port(), free_port()
        self.flags = {"acme_directory": f"https://127.0.0.1:{self.port}/dir", "acme_ca_cert": str(self.identity),
                      "acme_email": "ops@example.com"}
        self.config.write_text(json.dumps({"pebble": {
            "listenAddress": f"127.0.0.1:{self.port}", "managementListenAddress": f"127.0.0.1:{self.management}",
            "certificate": str(self.identity), "privateKey": str(self.identity), "httpPort": http_port,
            "tlsPort": free_port(), "certificateValidityPeriod": life_s}}))

    @contextlib.contextmanager
    def running(self, dns_server: str) -> Iterator[str]:
        """Yields the certificate of its authority."""
        def root() -> Optional[str]:
            with contextlib.suppress(*web.FAILURES):
                return web.request("GET", f"https://127.0.0.1:{self.management}/roots/0",
                                   tls=ssl.create_default_context(cafile=self.identity)).text
            return None
        with subprocess.Popen([need("/usr/bin/pebble", "pebble"), "-config", self.config, "-dnsserver",
                               dns_server], stdout=subprocess.DEVNULL, preexec_fn=die_with_parent,
                              env={"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "5"}) as process:
            try:
                yield wait_for("Pebble", root, 240, 0.2)
            finally:
                process.kill()
