"""A registry with TLS and without logins, which the machines of a site can reach."""
import contextlib
import json
import socket
import subprocess
from typing import Iterator

from agent.container.images import Registry, self_signed
from lab.basics import die_with_parent, wait_for
from lab.machines import Shell


@contextlib.contextmanager
def public_registry(machine: Shell, address: str) -> Iterator[Registry]:
    """Serves at port 443 of `address` what is pushed to the result, and the image busybox. The machine trusts it."""
    folder = machine.site.folder
    self_signed(folder / "tls", address)
    machine.run(f"install -D -m 644 <(echo '{(folder / 'tls/cert').read_text()}') /etc/docker/certs.d/{address}/ca.crt")
    (folder / "public.yml").write_text(json.dumps({
        "version": "0.1", "storage": {"filesystem": {"rootdirectory": f"{folder}/registry"}},
        "http": {"addr": f"{address}:443", "tls": {"certificate": f"{folder}/tls/cert", "key": f"{folder}/tls/key"}}}))
    with contextlib.ExitStack() as cleanup:
        registry = Registry(str(folder))
        cleanup.callback(registry.daemon.stop)
        registry.push("busybox", Env=["PATH=/bin"])
        cleanup.callback(cleanup.enter_context(subprocess.Popen(
            ["docker-registry", "serve", folder / "public.yml"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            preexec_fn=die_with_parent)).kill)
        wait_for("the registry", lambda: socket.create_connection((address, 443)), tolerated=(OSError,)).close()
        yield registry
