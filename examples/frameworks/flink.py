"""Prints a Flink session cluster as a group of apps. Its job managers elect their leader in Paddock's store.

    python3 flink.py --home /opt/flink --storage file:///srv/flink | paddock app deploy -
"""
import argparse
import json
import os
from typing import Any

JOB_MANAGER = "org.apache.flink.runtime.entrypoint.StandaloneSessionClusterEntrypoint"
TASK_MANAGER = "org.apache.flink.runtime.taskexecutor.TaskManagerRunner"
OPENED_PACKAGES = ("java.lang", "java.io", "java.net", "java.nio", "java.text", "java.time", "java.util",
                   "java.util.concurrent", "java.util.concurrent.atomic", "sun.nio.ch")
LOG_SETTINGS = """rootLogger.level = INFO
rootLogger.appenderRef.console.ref = console
appender.console.type = Console
appender.console.name = console
appender.console.layout.type = PatternLayout
appender.console.layout.pattern = %d %-5p %c{1} %m%n
"""
# Flink's start scripts divide a daemon's memory into these parts. The apps start Java directly, so that the
# jars from conda-forge, which come without the scripts, work too. All sizes are in MiB.
OUTSIDE_HEAP_MB = 384       # metaspace, thread stacks and compiled code
FRAMEWORK_HEAP_MB = 128
DIRECT_MB = 128             # for Flink itself
NETWORK_MB = 64
MANAGED_MB = 128            # for sorting and for RocksDB
TASK_MANAGER_FIXED_MB = OUTSIDE_HEAP_MB + FRAMEWORK_HEAP_MB + DIRECT_MB + NETWORK_MB + MANAGED_MB
JOB_MANAGER_MB = 1024


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--home", required=True, help="the folder that holds Flink's lib/ on every agent")
    add("--storage", required=True, metavar="URL", help="a place for jobs and checkpoints that every agent can write")
    add("--zk", default="127.0.0.1:2181", metavar="HOST:PORT,...", help="the store (default: %(default)s)")
    add("--job-managers", type=int, default=2, metavar="N", help="one leads and the others wait (default: 2)")
    add("--task-managers", type=int, default=1, metavar="N", help="(default: 1)")
    add("--cpus", type=float, default=1, help="of a task manager, which gets a slot for each (default: 1)")
    add("--mem", type=int, default=1536, metavar="MIB", help="of a task manager (default: 1536)")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of Flink; may be given often")
    options = parser.parse_args()
    options.home = os.path.abspath(options.home)
    if options.mem < TASK_MANAGER_FIXED_MB + 128:
        parser.error(f"--mem: a task manager needs at least {TASK_MANAGER_FIXED_MB + 128} MiB")
    for setting in options.set:
        if "=" not in setting:
            parser.error(f"--set: write {setting!r} as KEY=VALUE")
    if "://" not in options.storage:
        options.storage = "file://" + os.path.abspath(options.storage)
    return options


def daemon(options: argparse.Namespace, main_class: str, heap_mb: int, settings: dict[str, object],
           task_settings: dict[str, str]) -> dict[str, Any]:
    """Return the fields that both apps have. The task's shell expands the values of `task_settings`."""
    settings = {
        "high-availability.type": "zookeeper",
        "high-availability.zookeeper.quorum": options.zk,
        "high-availability.zookeeper.client.session-timeout": "15s",
        "high-availability.storageDir": f"{options.storage}/ha",
        "execution.checkpointing.dir": f"{options.storage}/checkpoints",
        "restart-strategy.type": "exponential-delay",
        **settings,
        **dict(setting.split("=", 1) for setting in options.set),
    }
    command = [
        'printf %s "$FLINK_SETTINGS" > config.yaml && printf %s "$LOG_SETTINGS" > log4j2.properties && mkdir tmp &&',
        f"exec java -Xmx{heap_mb}m -XX:MaxDirectMemorySize={DIRECT_MB + NETWORK_MB}m",
        *(f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in OPENED_PACKAGES),
        '-Djava.io.tmpdir="$PWD/tmp" -Dlog4j.configurationFile=log4j2.properties',
        f'-cp "$FLINK_HOME/lib/*" {main_class} --configDir .',
        *(f"-D {key}={value}" for key, value in task_settings.items()),
    ]
    return {
        "cmd": " ".join(command),
        "env": {"FLINK_HOME": options.home, "FLINK_PLUGINS_DIR": f"{options.home}/plugins",
                "FLINK_SETTINGS": "".join(f"{key}: {json.dumps(str(value))}\n" for key, value in settings.items()),
                "LOG_SETTINGS": LOG_SETTINGS},
        "healthChecks": [{"protocol": "MESOS_TCP", "portIndex": 0, "gracePeriodSeconds": 300, "intervalSeconds": 5,
                          "timeoutSeconds": 4}],
    }


def job_manager(options: argparse.Namespace) -> dict[str, Any]:
    task_settings = {
        **{key: "$HOST" for key in ("jobmanager.rpc.address", "rest.address", "rest.bind-address")},
        # A job manager sends a job's files to itself at localhost.
        "jobmanager.bind-host": "$(case $HOST in (127.*) echo $HOST ;; (*) echo 0.0.0.0 ;; esac)",
        "rest.port": "$PORT_REST",
        "high-availability.jobmanager.port": "$PORT_RPC",
        "blob.server.port": "$PORT_BLOB",
    }
    heap_mb = JOB_MANAGER_MB - OUTSIDE_HEAP_MB - DIRECT_MB
    return {"id": "jobmanager", "instances": options.job_managers, "cpus": 0.25, "mem": JOB_MANAGER_MB,
            "portDefinitions": [{"name": "rest"}, {"name": "rpc"}, {"name": "blob"}],
            **daemon(options, JOB_MANAGER, heap_mb, {}, task_settings)}


def task_manager(options: argparse.Namespace) -> dict[str, Any]:
    task_heap_mb = options.mem - TASK_MANAGER_FIXED_MB
    sizes_mb = {"framework.heap.size": FRAMEWORK_HEAP_MB, "framework.off-heap.size": DIRECT_MB,
                "task.heap.size": task_heap_mb, "task.off-heap.size": 0, "managed.size": MANAGED_MB,
                "network.min": NETWORK_MB, "network.max": NETWORK_MB, "jvm-metaspace.size": OUTSIDE_HEAP_MB // 2,
                "jvm-overhead.min": OUTSIDE_HEAP_MB // 2, "jvm-overhead.max": OUTSIDE_HEAP_MB // 2}
    settings: dict[str, object] = {
        "taskmanager.cpu.cores": options.cpus,
        "taskmanager.numberOfTaskSlots": max(1, int(options.cpus)),
        **{f"taskmanager.memory.{key}": f"{size}m" for key, size in sizes_mb.items()},
    }
    task_settings = {"taskmanager.host": "$HOST", "taskmanager.bind-host": "$HOST",
                     "taskmanager.rpc.port": "$PORT_RPC", "taskmanager.data.port": "$PORT_DATA"}
    return {"id": "taskmanager", "instances": options.task_managers, "cpus": options.cpus, "mem": options.mem,
            "portDefinitions": [{"name": "rpc"}, {"name": "data"}],
            **daemon(options, TASK_MANAGER, FRAMEWORK_HEAP_MB + task_heap_mb, settings, task_settings)}


if __name__ == "__main__":
    chosen = arguments()
    print(json.dumps({"id": "/flink", "apps": [job_manager(chosen), task_manager(chosen)]}, indent=2))
