#!/bin/sh
# Starts one daemon of Kubernetes. The authorities come as secrets, and each start issues new certificates, which last
# for a year. etcd has an authority of its own, because it lets in every holder of a certificate.
set -eu
umask 077
cd "$MESOS_SANDBOX"
PATH=$KUBERNETES_BIN:$PATH

need() {
	command -v "$1" >/dev/null && return
	echo "$1 is not installed on $HOST: $2." >&2
	exit 1
}

# Arguments: the authority, the file to write, the subject, and the names of a server.
issue() {
	printf %s "$1" >authority.pem
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -out - -days 365 -subj "$3" \
		-CA authority.pem -CAkey authority.pem -addext basicConstraints=critical,CA:FALSE \
		-addext keyUsage=critical,digitalSignature -addext "extendedKeyUsage=clientAuth${4:+,serverAuth}" \
		${4:+-addext "subjectAltName=$4"} >"$2" 2>issue.log || { cat issue.log >&2 && exit 1; }
	rm authority.pem issue.log
}

# Arguments: the file to write, and the subject.
kubeconfig() {
	issue "$AUTHORITY" client.pem "$2"
	identity=$(base64 -w0 client.pem)
	rm client.pem
	cat >"$1" <<END
apiVersion: v1
kind: Config
current-context: paddock
clusters: [{name: paddock, cluster: {server: "https://$api_host:$API_PORT", certificate-authority-data: $(base64 -w0 ca.pem)} }]
users: [{name: paddock, user: {client-certificate-data: $identity, client-key-data: $identity} }]
contexts: [{name: paddock, context: {cluster: paddock, user: paddock} }]
END
}

run() {
	unset AUTHORITY STORAGE_AUTHORITY SERVICE_ACCOUNTS ADMIN_TOKEN
	exec "$@"
}

need openssl "run 'apt install openssl' there"
case $DAEMON in
etcd) need etcd "run 'apt install etcd-server' there" ;;
kubelet) need kubelet "set the option kubernetes.bin" && need containerd "run 'apt install containerd' there" ;;
*) need "kube-$DAEMON" "set the option service.image or kubernetes.bin" ;;
esac
[ -z "${AUTHORITY:-}" ] || printf %s "$AUTHORITY" | openssl x509 >ca.pem
[ -z "${STORAGE_AUTHORITY:-}" ] || printf %s "$STORAGE_AUTHORITY" | openssl x509 >etcd-ca.pem
[ -z "${SERVICE_ACCOUNTS:-}" ] || printf %s "$SERVICE_ACCOUNTS" | openssl ec >service-accounts.key 2>/dev/null

# With NAME_SUFFIX, the daemons may run on different agents.
api_host=$HOST storage_host=127.0.0.1 storage_ip=127.0.0.1
if [ -n "${NAME_SUFFIX:-}" ]; then
	api_host=apiserver-$NAME_SUFFIX storage_host=etcd-$NAME_SUFFIX storage_ip=$LIBPROCESS_IP
	if ! getent hosts ns1.mesos >/dev/null; then
		echo "Tasks on $HOST do not use the cluster's DNS: set the option kubernetes.host." >&2
		exit 1
	fi
fi
storage=https://$storage_host:$STORAGE_PORT

case $DAEMON in
etcd)
	issue "$STORAGE_AUTHORITY" etcd.pem /CN=etcd-server "IP:$storage_ip${NAME_SUFFIX:+,DNS:$storage_host}"
	peers=https://127.0.0.1:$PORT0
	run etcd --name=only --data-dir=data/etcd \
		--listen-client-urls="https://$storage_ip:$STORAGE_PORT" --advertise-client-urls="$storage" \
		--listen-peer-urls="$peers" --initial-advertise-peer-urls="$peers" --initial-cluster="only=$peers" \
		--cert-file=etcd.pem --key-file=etcd.pem --trusted-ca-file=etcd-ca.pem --client-cert-auth \
		--peer-cert-file=etcd.pem --peer-key-file=etcd.pem --peer-trusted-ca-file=etcd-ca.pem --peer-client-cert-auth
	;;
apiserver)
	# Clients dial $HOST, which is an address on the machines of a cluster.
	case $HOST in *[!0-9.]*) names=DNS:$HOST ;; *) names=IP:$HOST ;; esac
	names=$names${NAME_SUFFIX:+,DNS:$api_host}
	names=$names,IP:$LIBPROCESS_IP,IP:10.96.0.1,DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc
	issue "$AUTHORITY" apiserver.pem /CN=kube-apiserver "$names,DNS:kubernetes.default.svc.cluster.local"
	issue "$AUTHORITY" kubelet-client.pem /O=system:masters/CN=kube-apiserver
	issue "$STORAGE_AUTHORITY" etcd-client.pem /CN=kube-apiserver
	printf '%s,admin,admin,system:masters\n' "$ADMIN_TOKEN" >tokens.csv
	# An endpoint of a service cannot be on loopback.
	case $LIBPROCESS_IP in 127.*) reconciler=none ;; *) reconciler=lease ;; esac
	run kube-apiserver --bind-address="$LIBPROCESS_IP" --advertise-address="$LIBPROCESS_IP" --secure-port="$API_PORT" \
		--tls-cert-file=apiserver.pem --tls-private-key-file=apiserver.pem --client-ca-file=ca.pem \
		--token-auth-file=tokens.csv --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction \
		--etcd-servers="$storage" --etcd-cafile=etcd-ca.pem --etcd-certfile=etcd-client.pem --etcd-keyfile=etcd-client.pem \
		--kubelet-client-certificate=kubelet-client.pem --kubelet-client-key=kubelet-client.pem \
		--kubelet-preferred-address-types=InternalIP --endpoint-reconciler-type=$reconciler \
		--service-account-key-file=service-accounts.key --service-account-signing-key-file=service-accounts.key \
		--service-account-issuer=https://kubernetes.default.svc --service-cluster-ip-range=10.96.0.0/16
	;;
controller-manager)
	kubeconfig own.conf /CN=system:kube-controller-manager
	run kube-controller-manager --kubeconfig=own.conf --bind-address=127.0.0.1 --secure-port="$PORT0" \
		--root-ca-file=ca.pem --service-account-private-key-file=service-accounts.key \
		--use-service-account-credentials --flex-volume-plugin-dir=plugins
	;;
scheduler)
	kubeconfig own.conf /CN=system:kube-scheduler
	run kube-scheduler --kubeconfig=own.conf --bind-address=127.0.0.1 --secure-port="$PORT0"
	;;
kubelet)
	kubeconfig kubelet.conf "/O=system:nodes/CN=system:node:$HOST"
	# Pods get no cgroups of their own making, so they stay below the task's cgroup and within its limits.
	cat >containerd.toml <<END
version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "/var/lib/containerd/opt"
[plugins."io.containerd.grpc.v1.cri"]
disable_cgroup = true
restrict_oom_score_adj = true
netns_mounts_under_state_dir = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/var/lib/node/networks" }
$CRI_SETTINGS
END
	export KUBELET_SETTINGS='{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
		"authentication": {"x509": {"clientCAFile": "/var/lib/node/ca.pem"} }, "cgroupsPerQOS": false,
		"enforceNodeAllocatable": [], "failSwapOn": false, "protectKernelDefaults": true, "makeIPTablesUtilChains": false,
		"volumePluginDir": "/var/lib/kubelet/volume-plugins", "evictionHard": {"nodefs.available": "1Gi"} }'
	export POD_NETWORK='{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp",
		"ipam": {"type": "host-local", "subnet": "10.88.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]} }]}'
	run unshare --mount --pid --fork --kill-child --mount-proc sh -c "$KUBELET_SCRIPT"
	;;
esac
