"""A running paddock-logs, and the short forms that its scenarios share."""
import contextlib
import re
from typing import Iterator, Mapping

from lab import web
from lab.basics import free_port, wait_for
from lab.daemon import Daemon
from lab.framework import task


def app_task(name: str, app: str, shell: str) -> web.Json:
    """Return a task that belongs to an app, as the scheduler would launch it."""
    variables = [{"name": "MARATHON_APP_ID", "value": app}]
    return task(name, "", command={"value": shell, "environment": {"variables": variables}})


def sum_of(page: str, name: str, **labels: str) -> float:
    """Return the sum of the samples of paddock_logs_NAME that have these labels."""
    return sum(float(value) for found, value in re.findall(rf"^paddock_logs_{name}{{(.*)}} (\S+)$", page, re.M)
               if all(f'{label}="{text}"' in found for label, text in labels.items()))


class Forwarder(Daemon):
    def __init__(self, folder: str, flags: Mapping[str, object]) -> None:
        port = free_port()
        flags = {"port": port, "work_dir": f"{folder}/positions", "node": "node-7", "flags_dir": "", **flags}
        super().__init__("logs", folder, ["paddock-logs", *(f"--{key}={value}" for key, value in flags.items())], port)

    def metric(self, name: str, **labels: str) -> float:
        return sum_of(web.request("GET", self.url + "/metrics").text, name, **labels)

    def wait_metric(self, name: str, value: float, **labels: str) -> None:
        wait_for(f"{name} {labels} to be {value}", lambda: self.metric(name, **labels) == value, step=0.1)

    def start(self) -> None:
        super().start()
        self.wait_ready()


@contextlib.contextmanager
def forwarding(folder: str, flags: Mapping[str, object]) -> Iterator[Forwarder]:
    forwarder = Forwarder(folder, flags)
    try:
        forwarder.start()
        yield forwarder
        assert forwarder.stop() == 0, "paddock-logs did not end well"
    except Exception:
        print(f"---- last lines of paddock-logs\n{forwarder.log_tail()}")
        raise
    finally:
        forwarder.kill()
