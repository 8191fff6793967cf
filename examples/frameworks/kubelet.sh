#!/bin/sh
# Runs containerd and a kubelet as the first process of a task's own PID and mount namespaces, so that all pods end
# with the task. kubernetes.py --kubelet puts this script into the app. The working directory is the sandbox.
set -eu

# Both daemons insist on some paths, which the task gets for itself.
mkdir -p lib/node/networks log /run/containerd
mv ca.pem containerd.toml kubelet.conf lib/node
printf %s "$KUBELET_SETTINGS" >lib/node/kubelet.json
printf %s "$POD_NETWORK" >lib/node/networks/pods.conflist
mount --bind lib /var/lib
mount --bind log /var/log
mount -t tmpfs tmpfs /run/containerd
mount --make-rshared /

# A kubelet sets these values for the whole machine, unless it finds them set.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
	kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
	file=$(mktemp /var/lib/node/setting.XXXXXX)
	echo "${setting#*=}" >"$file"
	mount --bind "$file" "/proc/sys/${setting%=*}"
done

# A kubelet offers the whole machine to pods, less what is reserved. Everything beyond the task's share is reserved.
reserved=$(awk -v cpus="$(getconf _NPROCESSORS_ONLN)" -v own_cpus="$MARATHON_APP_RESOURCE_CPUS" \
	-v own_mb="$MARATHON_APP_RESOURCE_MEM" 'function rest(n) { return n > 0 ? n : 0 }
	/^MemTotal:/ { printf "cpu=%dm,memory=%dMi", rest(cpus - own_cpus) * 1000, rest($2 / 1024 - own_mb) }' /proc/meminfo)

umask 022
containerd --config /var/lib/node/containerd.toml &
containerd=$!
kubelet --config=/var/lib/node/kubelet.json --kubeconfig=/var/lib/node/kubelet.conf --hostname-override="$HOST" \
	--address="$LIBPROCESS_IP" --port="$PORT1" --healthz-port="$PORT0" --system-reserved="$reserved" &
kubelet=$!

# The task ends with either daemon, and the scheduler starts both again.
trap exit TERM
while kill -0 $containerd && kill -0 $kubelet; do sleep 1; done
exit 1
