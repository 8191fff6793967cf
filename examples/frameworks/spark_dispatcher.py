"""Prints Spark's dispatcher as an app. The dispatcher runs the drivers of jobs that are submitted in cluster mode.

    python3 spark_dispatcher.py --home /opt/spark | paddock app deploy -

The dispatcher keeps its queue in Paddock's store, so its jobs go on when its task is replaced.
"""
import argparse
import json
import os
import shlex
from typing import Any


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--home", required=True, help="the folder that holds Spark's bin/ on every agent")
    add("--zk", default="127.0.0.1:2181", metavar="HOST:PORT,...", help="the store (default: %(default)s)")
    add("--driver-home", default=os.path.join(os.path.dirname(os.path.abspath(__file__)), "spark-home"),
        help="the folder spark-home of these examples on every agent (default: %(default)s)")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of Spark; may be given often")
    options = parser.parse_args()
    options.home, options.driver_home = os.path.abspath(options.home), os.path.abspath(options.driver_home)
    for setting in options.set:
        if "=" not in setting:
            parser.error(f"--set: write {setting!r} as KEY=VALUE")
    return options


def app(options: argparse.Namespace) -> dict[str, Any]:
    settings = [
        # The dispatcher starts drivers with the bin/spark-submit of this folder, which corrects --driver-cores.
        f"spark.home={options.driver_home}",
        f"spark.mesos.dispatcher.driverDefault.spark.mesos.executor.home={options.home}",
        *options.set,
    ]
    command = [
        'SPARK_LOCAL_IP=$HOST exec "$SPARK_HOME/bin/spark-class" org.apache.spark.deploy.mesos.MesosClusterDispatcher',
        "--host $HOST --port $PORT_SUBMIT --webui-port $PORT_UI",
        shlex.join(["--name", "spark", "--master", f"mesos://zk://{options.zk}/mesos", "--zk", options.zk]),
        *(shlex.join(["--conf", setting]) for setting in settings),
    ]
    return {
        "id": "/spark/dispatcher",
        "cmd": " ".join(command),
        "env": {"SPARK_HOME": options.home, "SPARK_DAEMON_MEMORY": "512m"},
        "cpus": 0.25,
        "mem": 1024,
        "portDefinitions": [{"name": "submit"}, {"name": "ui"}],
        "healthChecks": [{"protocol": "MESOS_TCP", "portIndex": 0, "gracePeriodSeconds": 300, "intervalSeconds": 5,
                          "timeoutSeconds": 4}],
        "labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"},
    }


if __name__ == "__main__":
    print(json.dumps(app(arguments()), indent=2))
