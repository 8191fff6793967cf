"""A cluster of the last release keeps working after its upgrade, and `paddock security check` says what to change."""
import json
import re
import subprocess
import sys

from agent.container import images
from lab import released
from lab.reference import ReferenceCluster, reference_cluster
from lab.scenarios import SCENARIOS, expect, run, scenario
from promises.packages import SKOPEO, push, wait_pulled

SCENARIOS.clear()   # Those of the import belong to guards.py.
SETTING = r"\b[a-z]+\.[\w.]+=[\w,-]*\w"
EXPECTED = {"dns.ipsources", "gateway.audit_user_shares", "gateway.balancers", "gateway.private_package_secrets",
            "lb.strict_vips", "marathon.strict_ports", "marathon.strict_vip_names", "master.strict_framework_names",
            "network.strict_addresses", "network.strict_encryption", "store.paddock.strictLeases"}


def advice(cluster: ReferenceCluster) -> str:
    return "\n".join(json.loads(cluster.controls[0].wait_says("paddock security check --json", ""))["remaining"])


def push_with_the_shared_password(cluster: ReferenceCluster, author: str) -> None:
    source = cluster.registry.push(author, images.layer({"author": author.encode()}), Env=["PATH=/bin"])
    copy, folder = [SKOPEO, "--insecure-policy", "copy", "--quiet"], f"dir:{cluster.site.folder}/{author}"
    subprocess.run([*copy, "--src-tls-verify=false", f"--src-creds={images.USER}:{images.PASSWORD}",
                    f"docker://{source}", folder], env=dict[str, str](), check=True)
    cluster.controls[0].wait_says("curl -s 127.0.0.1:5001/v2/", "UNAUTHORIZED")
    subprocess.run(["nsenter", f"--target={cluster.controls[0].init_pid}", "--net", *copy, "--dest-tls-verify=false",
                    f"--dest-creds=push:{cluster.paddock('secret get registry-password').strip()}", folder,
                    f"docker://127.0.0.1:5001/{author}"], env=dict[str, str](), check=True)
    wait_pulled(cluster, f"127.0.0.1:5000/{author}", f"(?m)^{author}")


@scenario
def the_owner_of_an_upgraded_cluster_follows_the_check() -> None:
    with reference_cluster(1, 1, released.package(released.LAST)) as cluster:
        control = cluster.controls[0]
        cluster.paddock("package install registry")
        push_with_the_shared_password(cluster, "before")
        for machine in cluster.machines:
            machine.upgrade(cluster.site.built_package)
            control.wait_says("paddock cluster list | grep -c ' healthy$'", "^2\n")
        cluster.check()
        push_with_the_shared_password(cluster, "upgraded")

        said = advice(cluster).replace("edge1", cluster.workers[0].name)
        settings = re.findall(SETTING, said)
        expect("settings that the check omits", EXPECTED - {setting.split("=")[0] for setting in settings}, set())
        expect("the packages to update", re.findall(r"paddock package update (\S+)\.", said), ["/registry"])
        control.run(f"paddock cluster settings health.hold=5s {' '.join(settings)}")
        cluster.paddock("package update /registry --yes")
        expect("the advice that is left", re.findall(f"{SETTING}|package update", advice(cluster)), [])

        wait_pulled(cluster, "127.0.0.1:5000/before", "(?m)^before")
        push_with_the_shared_password(cluster, "updated")
        expect("a team's push", push(cluster, "shop", "shop/web:1"), "")
        wait_pulled(cluster, "127.0.0.1:5000/shop/web:1", "by shop")


if __name__ == "__main__":
    sys.exit(run("hardening"))
