#!/usr/bin/python3
"""One agent with TASKS sleeping tasks: the time of a scrape as Prometheus makes it, and the cost of sampling."""
import gzip
import os
import statistics
import time

from lab import web
from lab.basics import on_signals_exit, wait_for
from lab.cluster import Cluster
from lab.framework import Framework, task
from lab.prometheus import samples

TASKS = int(os.environ.get("TASKS", "1000"))
BATCH = 100
SCRAPES = 30
TARGET_MS = 100


def scrape(url: str) -> tuple[float, str]:
    """Return the milliseconds from connecting until the last byte, and the page."""
    begin = time.monotonic()
    answer = web.request("GET", url + "/metrics", headers={"Accept-Encoding": "gzip"})
    took_ms = (time.monotonic() - begin) * 1000
    return took_ms, (gzip.decompress(answer.body) if answer.headers["Content-Encoding"] else answer.body).decode()


def main() -> None:
    names = [f"shop_web.instance-{os.urandom(18).hex()}._app.1" for _ in range(TASKS)]
    with Cluster(agent_flags={"resources": f"cpus:{TASKS};mem:{TASKS * 32}"}) as c, Framework(c) as f:
        url = c.agents[0].url
        for first in range(0, TASKS, BATCH):
            f.launch(*(task(name, "exec sleep 3600") for name in names[first:first + BATCH]))
            for name in names[first:first + BATCH]:
                f.wait_state(name, "TASK_RUNNING")
        wait_for("a sample of each task",
                 lambda: len(samples(scrape(url)[1], "paddock_task_memory_bytes")) == TASKS, step=1)
        times = [scrape(url)[0] for _ in range(SCRAPES)]
        page = scrape(url)[1]
        print(f"{TASKS} tasks, {sum(not line.startswith('#') for line in page.splitlines())} series, "
              f"{len(page) / 1024:.0f} KiB, load {os.getloadavg()[0]:.1f}")
        print(f"a scrape: median {statistics.median(times):.1f} ms, slowest of {SCRAPES} {max(times):.1f} ms "
              f"(the target is {TARGET_MS} ms with 1000 tasks)")
        print(f"sampling: {samples(page, 'paddock_usage_sampler_cpu_percent')[0][1]:.1f} % of one cpu")


if __name__ == "__main__":
    on_signals_exit()
    main()
