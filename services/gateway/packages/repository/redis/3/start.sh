#!/bin/sh
# Starts Redis on the volume "data". Its settings come on standard input, so the password is in no file.
set -eu
cd "$MESOS_SANDBOX"
if ! command -v redis-server >/dev/null; then
	echo "Redis is not installed on $HOST: run 'apt install redis-server' there, or set the option service.image." >&2
	exit 1
fi
case $LIBPROCESS_IP in
127.0.0.1 | 0.0.0.0) addresses=$LIBPROCESS_IP ;;
*) addresses="127.0.0.1 $LIBPROCESS_IP" ;;
esac
escaped=$(printf %s "$REDIS_PASSWORD" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g')
unset REDIS_PASSWORD
# The official image has JSON and search as modules, which its entry point would load.
modules=
for module in /usr/local/lib/redis/modules/*.so; do
	[ ! -e "$module" ] || modules="${modules}loadmodule $module
"
done
# Redis's own user may not enter the folders above the sandbox, so it starts in the volume.
cd data
as_owner= # BusyBox's setpriv cannot change the user, so it is tried first.
if [ "$(id -u)" = 0 ] && id redis >/dev/null 2>&1 && setpriv --reuid=0 true 2>/dev/null; then
	chown -R "$(id -u redis):$(id -g redis)" .
	as_owner="setpriv --reuid=$(id -u redis) --regid=$(id -g redis) --clear-groups"
fi
# Redis refuses writes at half of its memory, because the process that rewrites its log can need as much again.
exec $as_owner redis-server - <<END
bind $addresses
port $PORT0
$modules
appendonly yes
maxmemory $((${MARATHON_APP_RESOURCE_MEM%.*} / 2))mb
requirepass "$escaped"
$REDIS_SETTINGS
END
