"""make oldest-haproxy-check: the balancer's scenarios with the HAProxy of Debian 11."""
import os
import sys
import tempfile
from pathlib import Path

import routing  # noqa: F401 (its scenarios)
import templates  # noqa: F401 (its scenarios)
from balancing import Site
from lab import debian
from lab.cluster import Cluster
from lab.namespaces import own_network
from lab.scenarios import expect, run, scenario


@scenario
def lb_names_what_its_haproxy_lacks() -> None:
    with Cluster(agents=0) as cluster:
        log = Site(cluster).lb.log()
        expect(log, "HAProxy is older than 2.4. An idle connection" in log, True)


if __name__ == "__main__":
    root = debian.from_release(debian.DEBIAN_11, "haproxy", "libssl1.1")
    with tempfile.TemporaryDirectory() as folder, own_network():
        program, libraries = Path(folder, "haproxy"), next(root.rglob("libssl.so.1.1")).parent
        program.write_text(f'#!/bin/sh\nOPENSSL_CONF=/dev/null LD_LIBRARY_PATH={libraries} '
                           f'exec {root}/usr/sbin/haproxy "$@"\n')
        program.chmod(0o755)
        Site.haproxy = {"haproxy": program}
        os.environ["ONLY"] = os.environ.get("ONLY") or "lb-"
        sys.exit(run("oldest HAProxy"))
