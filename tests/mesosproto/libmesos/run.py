"""make libmesos-check: Mesos's own jar on build/libmesos.so, against real clusters. The tests are in java/."""
import contextlib
import http.server
import os
import signal
import subprocess
import sys
from typing import Iterator, Optional

import jvm
from cluster_session import ClusterSession
from lab import scenarios
from lab.basics import READY_SECONDS
from lab.cluster import Cluster
from lab.scenarios import expect, scenario
from lab.secure import SecureCluster, password_of

# These need a Log, whose constructor throws.
UNREACHABLE = ("Reader_read", "Reader_beginning", "Reader_ending", "Reader_catchup", "Writer_append", "Writer_truncate")


def run(*methods: str, masters: int = 1, agents: int = 1, java: Optional[list[str]] = None) -> None:
    with Cluster(masters=masters, agents=agents,
                 master_flags={"allocation_interval": "50ms", "zk_session_timeout": "40secs"},
                 agent_flags={"executor_reregistration_timeout": "60secs", "executor_shutdown_grace_period": "60secs",
                              "executor_registration_timeout": "5mins"}) as cluster, contextlib.ExitStack() as cleanup:
        ClusterSession(cluster, cleanup).run(*methods, java=java)


@scenario
def scheduler_calls() -> None:
    run("SchedulerTests.statusValues", "SchedulerTests.offersAndTasks")


@scenario
def scheduler_acknowledgements() -> None:
    run("SchedulerTests.suppressAndRevive", "SchedulerTests.acknowledgements")


@scenario
def scheduler_bad_input() -> None:
    run("SchedulerTests.badInput")


@scenario
def scheduler_failover() -> None:
    run("SchedulerTests.findsTheLeader", "SchedulerTests.failover", masters=2)


@scenario
def scheduler_keeps_its_tasks() -> None:
    """With SLOW_SECONDS=100, the callback also outlasts every timeout of the connection."""
    run("SchedulerTests.keepsItsTasks")


@scenario
def scheduler_of_a_newer_jar() -> None:
    """A jar in MESOS_JAR must have the methods of 1.11. Spark's jar gets them from a stand-in class."""
    stand_in = [] if "MESOS_JAR" in os.environ else [jvm.compiled("newer")]
    run("NewerJarTests.roles", java=jvm.command(first=stand_in))


@scenario
def executor_life() -> None:
    run("ExecutorTests.life", "ExecutorTests.endings")


@contextlib.contextmanager
def agent_that_sends(event: bytes) -> Iterator[dict[str, str]]:
    """Yield an executor's environment, with an agent that answers SUBSCRIBE by this one serialized event."""
    class Agent(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            record = b"%d\n%s" % (len(event), event)
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: application/x-protobuf\r\n"
                             b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n" % (len(record), record))
            self.rfile.read()   # until the executor has gone

    with jvm.serving(Agent) as address:
        yield {"MESOS_SLAVE_PID": f"slave(1)@{address}", "MESOS_AGENT_ENDPOINT": address, "MESOS_SLAVE_ID": "a",
               "MESOS_FRAMEWORK_ID": "f", "MESOS_EXECUTOR_ID": "e", "MESOS_DIRECTORY": "/"}


def run_executor(env: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """The executor gets a session of its own, as under an agent, because the library may kill its process group."""
    done = subprocess.run([*jvm.command(), "EchoExecutor.run"], env={"PATH": os.environ["PATH"], **env}, text=True,
                          capture_output=True, timeout=2 * READY_SECONDS, start_new_session=True, check=False)
    jvm.check_clean(done.stdout + done.stderr)
    return done


@scenario
def executor_without_a_real_agent() -> None:
    with agent_that_sends(b"\x08\x06\x3a\x06\x0a\x04nope") as env:      # ERROR
        expect("the output", run_executor(env).stdout.splitlines()[0], "error nope, DRIVER_ABORTED")
        del env["MESOS_FRAMEWORK_ID"]
        done = run_executor(env)
        expect(f"the end without a variable: {done.stderr}",
               (done.returncode, "MESOS_FRAMEWORK_ID" in done.stderr), (1, True))
    with agent_that_sends(b"\x08\x07") as env:                          # SHUTDOWN
        done = run_executor({**env, "IGNORE_SHUTDOWN": "1", "MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD": "200ms"})
        expect("the end of an executor that ignores shutdown", done.returncode, -signal.SIGKILL)


@scenario
def v1_api() -> None:
    run("V1Tests.v0Mesos", "V1Tests.v1Mesos")


@scenario
def state() -> None:
    run("StateTests.versionAndUnsupported", "StateTests.variables", "StateTests.badInput", "StateTests.withoutTheStore",
        agents=0)


@scenario
def guest() -> None:
    run("GuestTests.leavesNothingBehind", agents=0)


class SecureSession(jvm.Session):
    def password(self) -> str:
        return password_of("alice")


@scenario
def secure_cluster() -> None:
    with SecureCluster() as cluster, jvm.downloaded_executor() as executor:
        cluster.add_user("alice", "operator")
        session = SecureSession(cluster.folder, {"master": f"zk://{cluster.zk()}/mesos", "store": cluster.zk(),
                                                 **executor})
        session.run("SchedulerTests.login", "V1Tests.login", "StateTests.inASecureStore", env={
            "LIBPROCESS_SSL_ENABLED": "1", "LIBPROCESS_SSL_VERIFY_SERVER_CERT": "1",
            "LIBPROCESS_SSL_CA_FILE": cluster.ca})


@scenario
def calls_of_hadoop_and_storm() -> None:
    run("ClassicFrameworks.hadoop", "ClassicFrameworks.myriad", "ClassicFrameworks.storm",
        java=jvm.command(loader="system"))


@scenario
def calls_of_cassandra_and_jenkins() -> None:
    run("V1Frameworks.cassandra", "V1Frameworks.jenkins", java=jvm.command(loader="system"))


@scenario
def exports() -> None:
    """The library exports only JNI names, and the scenarios above have called all of them."""
    symbols = subprocess.check_output(["nm", "-D", "--defined-only", "--just-symbols", jvm.LIBRARY], text=True).split()
    expect("other names", [s for s in symbols if not s.startswith("Java_org_apache_mesos_")], ["JNI_OnLoad"])
    if not os.environ.get("ONLY"):
        called = jvm.looked_up()
        expect("methods that no test calls",
               [s for s in symbols if s not in called and not s.endswith(UNREACHABLE)], [])


if __name__ == "__main__":
    jvm.compiled("java")
    sys.exit(scenarios.run("libmesos"))
