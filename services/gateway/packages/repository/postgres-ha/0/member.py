"""One member of postgres-ha: Patroni, and an HAProxy that passes the port "sql" on to the present primary.

    client -> VIP -> HAProxy of any member -> PostgreSQL of the member that holds Patroni's lock in the store

A commit returns when a second member has it on disk, and only that member can become the next primary.
"""
import contextlib
import functools
import json
import logging
import os
import re
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Optional
from urllib.parse import urlsplit

import psycopg2
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl
from patroni.__main__ import Patroni
from patroni.api import RestApiHandler
from patroni.config import Config
from patroni.dcs import zookeeper
from patroni.postgresql.config import ConfigHandler
from psycopg2 import sql

ENV = dict(os.environ)
for hidden in ("DB_PASSWORD", "MEMBER_PASSWORD", "MEMBER_PROGRAM"):
    del os.environ[hidden]
VOLUME = Path(f"/proc/{os.getpid()}/fd/9")  # Patroni closes the descriptors of its children, so they use this one.
ADDRESS = ENV["LIBPROCESS_IP"]
HOST = socket.gethostbyname(ENV["HOST"])
REPLICATOR = {"username": "replicator", "password": ENV["MEMBER_PASSWORD"]}
STALLED_SECONDS = 15
# The package or Patroni decides these, and PostgreSQL would never see another value.
FIXED_SETTINGS = {"data_directory", "synchronous_standby_names", "unix_socket_directories", "hba_file", "ident_file"}

Address = tuple[str, Optional[int], Optional[int]]  # a host, and the ports of PostgreSQL and Patroni
log = logging.getLogger("member")


def user_settings() -> dict[str, str]:
    settings = {}
    for line in ENV["DB_SETTINGS"].splitlines():
        name, value = (part.strip() for part in line.split("=", 1))
        name, value = name.lower(), re.sub(r"^'(.*)'$", r"\1", value)
        _, is_allowed, *_ = ConfigHandler.CMDLINE_OPTIONS.get(name, (None, lambda _: True))
        if name in FIXED_SETTINGS or not is_allowed(value):
            sys.exit(f"Replication does not allow {line}: remove it from the option postgres.settings.")
        settings[name] = value
    return settings


def shared_settings() -> dict[str, Any]:
    """Returns what Patroni keeps in the store for all members. The times are in seconds."""
    return {"ttl": 20, "loop_wait": 4, "retry_timeout": 8, "synchronous_mode": True, "synchronous_mode_strict": True,
            "postgresql": {"use_pg_rewind": True, "remove_data_directory_on_rewind_failure": True,
                           "parameters": user_settings()}}


def own_settings() -> dict[str, Any]:
    return {
        "namespace": ENV["ZNODE"], "scope": "patroni", "name": f"member{ENV['PADDOCK_INSTANCE']}",
        "zookeeper": {"hosts": ENV["STORE"]}, "watchdog": {"mode": "off"},
        "restapi": {"listen": f"{ADDRESS}:{ENV['PORT_PATRONI']}", "connect_address": f"{HOST}:{ENV['PORT_PATRONI']}",
                    "authentication": REPLICATOR},
        "bootstrap": {"dcs": shared_settings(), "initdb": [{"encoding": "UTF8"}, {"locale": "C.UTF-8"}]},
        "postgresql": {
            "data_dir": f"{VOLUME}/pg", "pgpass": f"{VOLUME}/pgpass", "use_unix_socket": True,
            "use_unix_socket_repl": True, "basebackup": {"checkpoint": "fast"},
            "listen": f"{ADDRESS}:{ENV['PORT_MEMBER']}", "connect_address": f"{HOST}:{ENV['PORT_MEMBER']}",
            "authentication": {"superuser": REPLICATOR, "replication": REPLICATOR},
            "parameters": {"unix_socket_directories": str(VOLUME)},
            "pg_hba": ["local all all trust", "local replication all trust", "host all all all scram-sha-256",
                       "host replication all all scram-sha-256"]}}


def protect_znodes() -> None:
    """In a secure cluster only the members, and the gateway that uninstalls them, may use Patroni's znodes."""
    with contextlib.closing(KazooClient(ENV["STORE"])) as store:
        store.start(60)
        try:
            store.exists("/paddock")
            acl = OPEN_ACL_UNSAFE
        except NoAuthError:
            acl = [make_digest_acl(*REPLICATOR.values(), all=True), make_acl("x509", "CN=gateway,O=paddock", all=True)]
        store.stop()
    # Patroni 3.0 has no setting for a digest login.
    zookeeper.PatroniKazooClient.__init__ = functools.partialmethod(
        KazooClient.__init__, default_acl=acl, auth_data=[("digest", ":".join(REPLICATOR.values()))])


def forget_last_run() -> None:
    """Only one task at a time gets the volume, so a lock file is left from a kill."""
    for stale in (VOLUME / "pg/postmaster.pid", *VOLUME.glob(".s.PGSQL.*")):
        stale.unlink(missing_ok=True)
    options = VOLUME / "pg/postmaster.opts"
    if options.exists():
        options.write_text(re.sub(r"/proc/\d+/fd/9", str(VOLUME), options.read_text()))


def address_of(member: Any) -> Address:
    server = urlsplit(member.conn_url)
    return str(server.hostname), server.port, urlsplit(member.member.api_url).port


class Proxy:
    """HAProxy asks the lock's holder whether its promotion is complete, before it sends clients there."""

    def __init__(self) -> None:
        self.target: Optional[Address] = None
        self.socket = f"{VOLUME}/haproxy.sock"
        (VOLUME / "haproxy.cfg").write_text(f"""
            global
                nbthread 1
                maxconn 2000
                stats socket {self.socket} level admin
            listen sql
                bind {ADDRESS}:{ENV['PORT_SQL']}
                option tcpka
                timeout connect 5s
                timeout check 5s
                timeout client 24d
                timeout server 24d
                option httpchk OPTIONS /primary
                default-server inter 3s fastinter 1s downinter 500 rise 1 fall 3 on-marked-down shutdown-sessions
                server primary 127.0.0.1:1 check port 1 disabled
""")
        self.process = subprocess.Popen(["haproxy", "-db", "-q", "-f", VOLUME / "haproxy.cfg"])

    def point_at(self, target: Optional[Address]) -> None:
        """A change ends all connections."""
        if target == self.target:
            return
        steps = ["state maint"]
        if target:
            steps += [f"addr {target[0]} port {target[1]}", f"check-port {target[2]}", "state ready", "health down"]
        commands = [f"set server sql/primary {step}" for step in steps]
        commands.insert(1, "shutdown sessions server sql/primary")
        with socket.socket(socket.AF_UNIX) as admin:
            admin.settimeout(2)
            admin.connect(self.socket)
            admin.sendall(";".join(commands).encode() + b"\n")
            admin.makefile().read()
        self.target = target


class Member(Patroni):
    def __init__(self, config: Any) -> None:
        self.has_accounts = self.is_serving = False
        self.stalled_at, self.stalled_since = "", 0.0
        self.proxy = Proxy()
        super().__init__(config)

    def load_dynamic_configuration(self) -> None:
        """The member that starts last has the newest options."""
        while not self.dcs.set_config_value(json.dumps(shared_settings())):
            log.warning("The store does not take the settings; trying again")
            time.sleep(2)
        super().load_dynamic_configuration()

    def connect(self, **address: Any) -> Any:
        connection = psycopg2.connect(**{"user": "replicator", **address, "dbname": "template1", "connect_timeout": 3})
        connection.autocommit = True
        return contextlib.closing(connection)

    def make_accounts(self) -> None:
        """The user, the password and the database follow their options whenever a member becomes the primary."""
        user, database = sql.Identifier(ENV["DB_USER"]), sql.Identifier(ENV["DB_NAME"])
        with self.connect(host=str(VOLUME), port=ENV["PORT_MEMBER"]) as connection, connection.cursor() as cursor:
            cursor.execute("SET synchronous_commit = local; SET log_statement = none; "
                           "SET log_min_error_statement = panic; SET log_min_duration_statement = -1")
            with contextlib.suppress(psycopg2.errors.DuplicateObject):
                cursor.execute(sql.SQL("CREATE ROLE {} SUPERUSER LOGIN").format(user))
            cursor.execute(sql.SQL("ALTER ROLE {} PASSWORD %s").format(user), (ENV["DB_PASSWORD"],))
            with contextlib.suppress(psycopg2.errors.DuplicateDatabase):
                cursor.execute(sql.SQL("CREATE DATABASE {} OWNER {}").format(database, user))

    def wanted_segment(self) -> str:
        """Returns the WAL file at which the recovery stands. A server that is not yet consistent answers no query."""
        postmaster = self.postgresql.is_running()
        titles = " ".join(word for child in postmaster.children() for word in child.cmdline()) if postmaster else ""
        return "".join(re.findall(r"startup (?:recovering|waiting for) [0-9A-F]{8}([0-9A-F]{16})", titles))

    def copy_again_if_left_behind(self, leader: Any) -> None:
        """A member that was away for long needs WAL that the primary has removed, and Patroni would wait for ever."""
        segment = "" if self.is_serving else self.wanted_segment()
        if segment != self.stalled_at:
            self.stalled_at, self.stalled_since = segment, time.monotonic()
        if not segment or time.monotonic() - self.stalled_since < STALLED_SECONDS:
            return
        with self.connect(**leader.conn_kwargs(REPLICATOR)) as connection, connection.cursor() as cursor:
            cursor.execute("SELECT min(substr(name, 9)) FROM pg_ls_waldir() WHERE length(name) = 24")
            oldest, = cursor.fetchone()
        if oldest > segment:
            log.warning("The primary no longer has the WAL file %s, so this member copies the database", segment)
            self.stalled_at = ""
            self.ha.reinitialize(force=True)

    def follow(self, leader: Any) -> None:
        self.proxy.point_at(address_of(leader) if leader and leader.conn_url else None)
        is_running = self.postgresql.state == "running"
        if leader and leader.name == self.postgresql.name and is_running:
            if self.postgresql.is_leader() and not self.has_accounts:
                self.make_accounts()
                self.has_accounts = True
            self.is_serving = self.has_accounts
            return
        self.has_accounts = False
        self.is_serving = is_running and self.postgresql.query(
            "SELECT 1 FROM pg_stat_wal_receiver WHERE status = 'streaming'").fetchone() is not None
        if leader and leader.name != self.postgresql.name:
            self.copy_again_if_left_behind(leader)

    def schedule_next_run(self) -> None:
        if self.proxy.process.poll() is not None:
            log.error("HAProxy has ended with status %s", self.proxy.process.returncode)
            sys.exit(1)
        try:
            if self.dcs.cluster:
                self.follow(self.dcs.cluster.leader)
        except Exception as error:  # The next cycle tries again, and an exception here would stop PostgreSQL.
            log.warning("This member does not serve: %s", error)
            self.is_serving = False
        super().schedule_next_run()


def answer_health_check(request: Any) -> None:
    """GET /serving: this member is the primary, or receives its changes."""
    request._write_status_code_only(200 if request.server.patroni.is_serving else 503)


def main() -> None:
    os.umask(0o077)
    os.environ["PATRONI_CONFIGURATION"] = json.dumps(own_settings())
    config = Config("")
    forget_last_run()
    protect_znodes()
    RestApiHandler.do_GET_serving = answer_health_check
    logging.getLogger(Patroni.__module__).addFilter(lambda line: not line.getMessage().startswith("no action"))
    member = Member(config)
    try:
        member.run()
    finally:
        member.shutdown()
        member.proxy.process.terminate()


if __name__ == "__main__":
    main()
