"""Makes the keys of a Kubernetes cluster, and prints etcd and the control plane as a group of apps.

    python3 kubernetes.py --bin /opt/kubernetes/bin --keys keys > kubernetes.json
    for file in keys/secrets/*; do paddock secret set "kubernetes/${file##*/}" --file "$file"; done
    paddock app deploy kubernetes.json
    kubectl --kubeconfig keys/kubeconfig get namespaces

The tasks get their keys as secrets, so the group's definition holds none. The certificates last for a year.
A later run with the same --keys keeps the authorities, and renews the certificates.
"""
import argparse
import base64
import ipaddress
import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

App = dict[str, Any]
SERVICE_RANGE, SERVICE_ADDRESS, POD_RANGE = "10.96.0.0/16", "10.96.0.1", "10.88.0.0/24"
NEW_CERTIFICATE = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -out -".split()
# Pods get no cgroups of their own making, so they stay below the task's cgroup and within its limits.
CONTAINERD = """version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "/var/lib/containerd/opt"
[plugins."io.containerd.grpc.v1.cri"]
disable_cgroup = true
restrict_oom_score_adj = true
netns_mounts_under_state_dir = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/var/lib/node/networks" }
"""
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "authentication": {"x509": {"clientCAFile": "/var/lib/node/ca.pem"}},
    "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "failSwapOn": False, "protectKernelDefaults": True,
    "makeIPTablesUtilChains": False, "volumePluginDir": "/var/lib/kubelet/volume-plugins",
    "evictionHard": {"nodefs.available": "1Gi"},
}
POD_NETWORK = {"cniVersion": "1.0.0", "name": "pods", "plugins": [
    {"type": "ptp", "ipam": {"type": "host-local", "subnet": POD_RANGE, "routes": [{"dst": "0.0.0.0/0"}]}}]}


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--bin", required=True, help="the agent's folder with kube-apiserver and the others")
    add("--keys", required=True, type=Path, help="a folder for the keys and the kubeconfig")
    add("--host", default="127.0.0.1", help="the agent for the control plane, by the host name that "
        "`paddock agents` shows (default: %(default)s)")
    add("--port", type=int, default=6443, help="of the API server (default: %(default)s)")
    add("--etcd-port", type=int, default=6479, metavar="PORT", help="on loopback (default: %(default)s)")
    add("--kubelet", action="store_true", help="add a node on the same agent, which must run as root")
    add("--cri-settings", type=argparse.FileType(), metavar="FILE", help="more lines for the node's containerd, in "
        "the section of its CRI plug-in: a sandbox_image, or logins for registries")
    options = parser.parse_args()
    options.bin = os.path.abspath(options.bin)
    if options.cri_settings and not options.kubelet:
        parser.error("--cri-settings are for a node: add --kubelet")
    return options


# ---- keys ----

def openssl(*words: object) -> str:
    done = subprocess.run(["openssl", *map(str, words)], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"openssl {words[0]} failed:\n{done.stderr}")
    return done.stdout


def kept(path: Path, *command: str) -> Path:
    """Write the output of an openssl command to the file, unless an earlier run has written it."""
    if not path.exists():
        path.write_text(openssl(*command))
    return path


def issue(authority: Path, subject: str, *names: str) -> str:
    """Return a new key with its certificate. A certificate with names serves for a server as well as a client."""
    extensions = ["basicConstraints=critical,CA:FALSE", "keyUsage=critical,digitalSignature",
                  "extendedKeyUsage=clientAuth" + (",serverAuth" if names else "")]
    if names:
        extensions.append("subjectAltName=" + ",".join(map(alternative_name, names)))
    return openssl(*NEW_CERTIFICATE, "-CA", authority, "-CAkey", authority, "-days", 365, "-subj", subject,
                   *(word for extension in extensions for word in ("-addext", extension)))


def alternative_name(host: str) -> str:
    try:
        return f"IP:{ipaddress.ip_address(host)}"
    except ValueError:
        return f"DNS:{host}"


def kubeconfig(options: argparse.Namespace, authority: Path, subject: str) -> str:
    def encoded(text: str) -> str:
        return base64.b64encode(text.encode()).decode()
    identity = encoded(issue(authority, subject))
    cluster = {"server": f"https://{options.host}:{options.port}",
               "certificate-authority-data": encoded(openssl("x509", "-in", authority))}
    return json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "paddock",
        "clusters": [{"name": "paddock", "cluster": cluster}],
        "users": [{"name": "paddock", "user": {"client-certificate-data": identity, "client-key-data": identity}}],
        "contexts": [{"name": "paddock", "context": {"cluster": "paddock", "user": "paddock"}}]}, indent=2)


def write_keys(options: argparse.Namespace) -> None:
    os.umask(0o077)
    secrets = options.keys / "secrets"
    secrets.mkdir(parents=True, exist_ok=True)
    # etcd has an authority of its own, because it lets in every holder of a certificate.
    authority, etcd_authority = (
        kept(options.keys / f"{name}-authority.pem", *NEW_CERTIFICATE, "-days", "3650", "-subj", f"/CN={name}")
        for name in ("kubernetes", "etcd"))
    kept(secrets / "service-accounts.key", "ecparam", "-name", "prime256v1", "-genkey", "-noout")
    files = {
        "ca.pem": openssl("x509", "-in", authority),
        "etcd-ca.pem": openssl("x509", "-in", etcd_authority),
        "etcd.pem": issue(etcd_authority, "/CN=etcd-server", "127.0.0.1"),
        "etcd-client.pem": issue(etcd_authority, "/CN=kube-apiserver"),
        "apiserver.pem": issue(authority, "/CN=kube-apiserver", options.host, SERVICE_ADDRESS, "kubernetes",
                               "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local"),
        "kubelet-client.pem": issue(authority, "/O=system:masters/CN=kube-apiserver"),
        "controller-manager.conf": kubeconfig(options, authority, "/CN=system:kube-controller-manager"),
        "scheduler.conf": kubeconfig(options, authority, "/CN=system:kube-scheduler"),
    }
    if options.kubelet:
        files["kubelet.conf"] = kubeconfig(options, authority, f"/O=system:nodes/CN=system:node:{options.host.lower()}")
        files["containerd.toml"] = CONTAINERD + (options.cri_settings.read() if options.cri_settings else "")
    for name, text in files.items():
        (secrets / name).write_text(text)
    (options.keys / "kubeconfig").write_text(kubeconfig(options, authority, "/O=system:masters/CN=admin"))


# ---- apps ----

def app(options: argparse.Namespace, name: str, files: list[str], command: list[str], check: App, **fields: Any) -> App:
    """Return an app whose task writes the secrets `files` into its sandbox, and then becomes the command."""
    variables = {f"FILE_{number}": file for number, file in enumerate(files)}
    steps = ["umask 077", *(f'printf %s "${variable}" > {file}' for variable, file in variables.items()),
             "unset " + " ".join(variables), 'export PATH="$KUBERNETES_BIN:$PATH"', "exec " + " ".join(command)]
    return {
        "id": name,
        "cmd": " && ".join(steps),
        "env": {"KUBERNETES_BIN": options.bin, **{variable: {"secret": file} for variable, file in variables.items()}},
        "secrets": {file: {"source": f"kubernetes/{file}"} for file in files},
        "constraints": [["hostname", "CLUSTER", options.host]],
        "healthChecks": [{"gracePeriodSeconds": 300, "intervalSeconds": 5, "timeoutSeconds": 4,
                          "maxConsecutiveFailures": 24, **check}],
        # The ports are fixed, so an update must stop the old task before it starts the new one.
        "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0},
        "portDefinitions": [{"name": "own"}],
        **fields,
    }


def etcd(options: argparse.Namespace) -> App:
    clients, peers = f"https://127.0.0.1:{options.etcd_port}", "https://127.0.0.1:$PORT0"
    command = [
        "etcd --name=only --data-dir=data/etcd",
        f"--listen-client-urls={clients} --advertise-client-urls={clients}",
        f"--listen-peer-urls={peers} --initial-advertise-peer-urls={peers} --initial-cluster=only={peers}",
        *(f"--{side}cert-file=etcd.pem --{side}key-file=etcd.pem --{side}trusted-ca-file=etcd-ca.pem "
          f"--{side}client-cert-auth" for side in ("", "peer-")),
    ]
    volume = {"containerPath": "data", "mode": "RW", "persistent": {"size": 2048}}
    return app(options, "etcd", ["etcd.pem", "etcd-ca.pem"], command,
               {"protocol": "MESOS_TCP", "port": options.etcd_port},
               cpus=0.25, mem=512, role="kubernetes", container={"type": "MESOS", "volumes": [volume]})


def api_server(options: argparse.Namespace) -> App:
    command = [
        f"kube-apiserver --bind-address=$LIBPROCESS_IP --advertise-address=$LIBPROCESS_IP --secure-port={options.port}",
        "--tls-cert-file=apiserver.pem --tls-private-key-file=apiserver.pem --client-ca-file=ca.pem",
        "--authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction",
        f"--etcd-servers=https://127.0.0.1:{options.etcd_port} --etcd-cafile=etcd-ca.pem",
        "--etcd-certfile=etcd-client.pem --etcd-keyfile=etcd-client.pem",
        "--kubelet-client-certificate=kubelet-client.pem --kubelet-client-key=kubelet-client.pem",
        "--kubelet-preferred-address-types=InternalIP",
        "--service-account-key-file=service-accounts.key --service-account-signing-key-file=service-accounts.key",
        f"--service-account-issuer=https://kubernetes.default.svc --service-cluster-ip-range={SERVICE_RANGE}",
    ]
    if options.host == "localhost" or options.host.startswith("127."):
        command.append("--endpoint-reconciler-type=none")   # an endpoint of a service cannot be on loopback
    files = ["apiserver.pem", "ca.pem", "etcd-client.pem", "etcd-ca.pem", "kubelet-client.pem", "service-accounts.key"]
    return app(options, "apiserver", files, command,
               {"protocol": "MESOS_HTTPS", "port": options.port, "path": "/readyz"},
               cpus=0.5, mem=1024, portDefinitions=[], dependencies=["/kubernetes/etcd"])


def controller(options: argparse.Namespace, name: str, files: list[str], *flags: str) -> App:
    command = [f"kube-{name} --kubeconfig={name}.conf --bind-address=127.0.0.1 --secure-port=$PORT0", *flags]
    return app(options, name, [f"{name}.conf", *files], command, {"protocol": "MESOS_HTTPS", "path": "/healthz"},
               cpus=0.1, mem=384, dependencies=["/kubernetes/apiserver"])


def kubelet(options: argparse.Namespace) -> App:
    node = app(options, "kubelet", ["kubelet.conf", "ca.pem", "containerd.toml"],
               ['unshare --mount --pid --fork --kill-child --mount-proc sh -c "$SCRIPT"'],
               {"protocol": "MESOS_HTTP", "path": "/healthz"}, cpus=1, mem=2048, user="root",
               portDefinitions=[{"name": "health"}, {"name": "api"}], dependencies=["/kubernetes/apiserver"])
    node["env"].update(SCRIPT=Path(__file__).with_name("kubelet.sh").read_text(),
                       KUBELET_SETTINGS=json.dumps(KUBELET), POD_NETWORK=json.dumps(POD_NETWORK))
    return node


def group(options: argparse.Namespace) -> App:
    manager = controller(options, "controller-manager", ["ca.pem", "service-accounts.key"],
                         "--root-ca-file=ca.pem --service-account-private-key-file=service-accounts.key",
                         "--use-service-account-credentials --flex-volume-plugin-dir=plugins")
    apps = [etcd(options), api_server(options), manager, controller(options, "scheduler", [])]
    return {"id": "/kubernetes", "apps": [*apps, kubelet(options)] if options.kubelet else apps}


if __name__ == "__main__":
    chosen = arguments()
    write_keys(chosen)
    print(json.dumps(group(chosen), indent=2))
