"""Small images that behave as official ones do. lab/images.py has those with real servers."""
from agent.container.images import Registry
from lab.images import PATH, layer

SECOND_NS = 10**9
FILES = {
    "/state/seed": "of the image\n",
    "/entrypoint": """#!/bin/sh -e
if [ "$(id -u)" = 0 ]; then
  chown -R app:app /state
  exec /usr/bin/setpriv --reuid app --regid app --clear-groups "$0" "$@"
fi
exec "$@"
""",
    # It records what the program itself sees, and ends on USR2 as after a crash.
    "/bin/serve": """#!/bin/sh
trap 'exit 0' TERM
trap 'exit 1' USR2
httpd -h /www -p "${1:-80}" || exit
env > /dev/shm/env
pwd > /dev/shm/directory
umask > /dev/shm/umask
cat /proc/$$/status > /dev/shm/status
cat /proc/sys/kernel/random/uuid > /dev/shm/start
sleep 3000 & wait
""",
    "/bin/can": '#!/bin/sh\nif sh -c "$*" > /dev/null 2>&1; then echo works; else echo fails; fi\n',
    "/bin/kept": '#!/bin/sh\nif [ -e "$1" ]; then echo kept; else echo lost; fi\n',
    "/bin/get": '#!/bin/sh\ntimeout 4 wget -qO- "$1"\n',
}


def push(registry: Registry) -> None:
    files = layer(["/usr/bin/setpriv"], "app", FILES)
    registry.push("plain", files, Env=[PATH], Cmd=["./bin/serve"])
    registry.push("unprivileged", files, Env=[PATH], Cmd=["serve"], User="app", WorkingDir="/www")
    registry.push("server", files, Env=[PATH, "FROM_IMAGE=1"], Entrypoint=["/entrypoint"], Cmd=["serve"],
                  Volumes={"/state": {}}, ExposedPorts={"79/tcp": {}, "80/tcp": {}},
                  Healthcheck={"Test": ["CMD", "get", "127.0.0.1"], "Interval": 3 * SECOND_NS, "Retries": 100})
