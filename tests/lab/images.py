"""Images of nginx, Python, PostgreSQL and Redis, made of the files of Debian's installed packages.

    push(registry, "nginx", "postgres")     # then HOST/nginx and HOST/postgres can be pulled

They behave like the well-known public images: they start as root, drop to a user of their own, and have the same
paths and variables. The shell and its tools are busybox. Python has psycopg2.
"""
import glob
import gzip
import io
import os
import re
import subprocess
import tarfile
from pathlib import Path
from typing import Iterable

from agent.container.images import Registry
from lab.web import Json

SERVICE_ID = 999
PATH = "PATH=/usr/local/bin:/usr/bin:/usr/sbin:/bin"
Image = tuple[bytes, Json]  # a layer, and the image's configuration

NGINX_CONF = """user nginx;
pid /tmp/nginx.pid;
events {}
http { include /etc/nginx/mime.types; include /etc/nginx/conf.d/*.conf; }
"""
START_POSTGRES = """
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  [ -z "$POSTGRES_PASSWORD_FILE" ] || POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
  echo "${POSTGRES_PASSWORD:?}" > /tmp/password
  initdb --no-sync -E UTF8 -U "${POSTGRES_USER:=postgres}" --pwfile /tmp/password -A trust
  echo "host all all all scram-sha-256" >> "$PGDATA/pg_hba.conf"
  echo "listen_addresses = '*'" >> "$PGDATA/postgresql.conf"
  [ "${POSTGRES_DB:=$POSTGRES_USER}" = postgres ] || echo "CREATE DATABASE $POSTGRES_DB" | postgres --single postgres
  for script in /docker-entrypoint-initdb.d/*.sql; do
    [ -e "$script" ] || break
    postgres -c listen_addresses= &
    until pg_isready -q; do kill -0 $!; sleep 0.2; done
    psql -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" -f "$script" "$POSTGRES_DB"
    kill -INT $!
    wait $!
  done
fi
"""


def installed_files(patterns: Iterable[str]) -> list[str]:
    """Returns the files that match, with the libraries that they need."""
    files = {path for pattern in patterns for path in glob.glob(pattern, recursive=True) if os.path.isfile(path)}
    programs = [path for path in files if path.endswith(".so") or "bin/" in path]
    needed = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=True).stdout
    return sorted(files | set(re.findall(r"(/\S+) \(0x", needed)))


def layer(patterns: Iterable[str], user: str, texts: dict[str, str], owned: Iterable[str] = (),
          uid: int = SERVICE_ID) -> bytes:
    """Returns a layer with installed files, a user, further files, and paths that belong to that user."""
    out, owned = io.BytesIO(), list(owned)
    texts = {"/etc/passwd": f"root:x:0:0::/root:/bin/sh\n{user}:x:{uid}:{uid}::/tmp:/bin/sh\n"
                            "nobody:x:65534:65534::/:/bin/false\n",
             "/etc/group": f"root:x:0:\n{user}:x:{uid}:\nnogroup:x:65534:\n", **texts}
    with tarfile.open(fileobj=out, mode="w", dereference=True, format=tarfile.GNU_FORMAT) as tar:
        for path in installed_files(patterns) if patterns else []:
            tar.add(path)
        for path in sorted({*texts, *owned}):
            entry, content = tarfile.TarInfo(path[1:]), texts.get(path, "").encode()
            entry.type = tarfile.REGTYPE if path in texts else tarfile.DIRTYPE
            entry.uid = entry.gid = uid if path in owned else 0
            entry.mode, entry.size = 0o755, len(content)
            tar.addfile(entry, io.BytesIO(content))
    return gzip.compress(out.getvalue(), 0, mtime=0)


def entry_point(user: str, program: str, data: str, preparation: str = "") -> dict[str, str]:
    """Returns the file /entrypoint, which gives the data to the user, and runs the preparation and the program so."""
    return {"/entrypoint": f"""#!/bin/sh -e
case $1 in {program}) ;; -*) set -- {program} "$@" ;; *) exec "$@" ;; esac
if [ "$(id -u)" = 0 ]; then
  chown -R {user} {data}
  exec /usr/bin/setpriv --reuid {user} --regid {user} --clear-groups "$0" "$@"
fi
{preparation}
exec "$@"
"""}


def _nginx() -> Image:
    texts = {"/etc/nginx/nginx.conf": NGINX_CONF, "/usr/share/nginx/html/index.html": "nginx\n",
             "/etc/nginx/conf.d/default.conf": "server { listen 80; root /usr/share/nginx/html; }\n"}
    return (layer(["/usr/sbin/nginx", "/etc/nginx/mime.types"], "nginx", texts,
                  ["/var/lib/nginx", "/var/log/nginx", "/run"]),
            {"Env": [PATH], "Cmd": ["nginx", "-g", "daemon off;"], "StopSignal": "SIGQUIT",
             "ExposedPorts": {"80/tcp": {}}})


def _python() -> Image:
    library = f"/usr/lib/{Path('/usr/bin/python3').resolve().name}"
    packages = "__pycache__ collections concurrent email encodings html http importlib json lib-dynload logging re " \
               "urllib wsgiref"
    return (layer(["/usr/bin/python3", f"{library}/*.py", "/usr/lib/python3/dist-packages/psycopg2/**",
                   *(f"{library}/{name}/**" for name in packages.split())], "app",
                  {"/usr/local/bin/python": '#!/bin/sh\nexec python3 "$@"\n'}),
            {"Env": [PATH], "Cmd": ["python3"]})


def _postgres() -> Image:
    home, data = max(glob.glob("/usr/lib/postgresql/*")), "/var/lib/postgresql/data"
    share = home.replace("/lib/", "/share/")
    return (layer([*(f"{home}/bin/{name}" for name in ("postgres", "initdb", "psql", "pg_isready", "pg_dump")),
                   f"{home}/lib/plpgsql.so", f"{home}/lib/dict_snowball.so", f"{share}/*", f"{share}/t*/*",
                   f"{share}/extension/plpgsql*", "/usr/share/zoneinfo/UTC", "/usr/bin/setpriv", "/usr/bin/locale"],
                  "postgres", entry_point("postgres", "postgres", data, START_POSTGRES),
                  [data, "/var/run/postgresql"]),
            {"Env": [f"{PATH}:{home}/bin", f"PGDATA={data}"], "Entrypoint": ["/entrypoint"], "Cmd": ["postgres"],
             "Volumes": {data: {}}, "StopSignal": "SIGINT", "ExposedPorts": {"5432/tcp": {}}})


def _redis() -> Image:
    unprotected = '[ "$1" != redis-server ] || set -- "$@" --protected-mode no'
    return (layer(["/usr/bin/redis-server", "/usr/bin/redis-cli", "/usr/bin/setpriv"], "redis",
                  entry_point("redis", "redis-server", "/data", unprotected), ["/data"]),
            {"Env": [PATH], "Entrypoint": ["/entrypoint"], "Cmd": ["redis-server"], "WorkingDir": "/data",
             "Volumes": {"/data": {}}, "ExposedPorts": {"6379/tcp": {}}})


def push(registry: Registry, *names: str) -> None:
    for name in names:
        files, config = {"nginx": _nginx, "python": _python, "postgres": _postgres, "redis": _redis}[name]()
        registry.push(name, files, **config)
