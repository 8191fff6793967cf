#!/bin/sh
# Starts two servers on the volume "data": one only reads and needs no login, and the other takes pushes.
set -eu
cd "$MESOS_SANDBOX"
if ! program=$(command -v docker-registry || command -v registry); then
	echo "The registry is not installed on $HOST: run 'apt install docker-registry' there, or set the option service.image." >&2
	exit 1
fi
if [ -z "$PUSH_USERS" ]; then
	if ! command -v perl >/dev/null; then
		echo "There is no perl to hash the password: set the option registry.users." >&2
		exit 1
	fi
	salt=$(od -An -N11 -tx1 /dev/urandom | tr -d ' \n')
	PUSH_USERS=push:$(perl -e 'print crypt($ENV{PUSH_PASSWORD}, q($2b$08$) . $ARGV[0])' "$salt")
fi
printf '%s\n' "$PUSH_USERS" >htpasswd
unset PUSH_PASSWORD PUSH_USERS
case $LIBPROCESS_IP in
127.0.0.1) address=127.0.0.1 ;;
*) address= ;;
esac
cat >pull.yml <<END
version: 0.1
log: {level: warn}
http: {addr: "$address:$PORT0"}
storage:
  filesystem: {rootdirectory: data/images}
  maintenance: {readonly: {enabled: true}, uploadpurging: {enabled: false}}
END
cat >push.yml <<END
version: 0.1
log: {level: warn}
http: {addr: "$address:$PORT1", relativeurls: true}
storage: {filesystem: {rootdirectory: data/images}, delete: {enabled: true}}
auth: {htpasswd: {realm: registry, path: htpasswd}}
END
# The health check watches the first server, and the task ends with the second.
"$program" serve pull.yml &
exec "$program" serve push.yml
