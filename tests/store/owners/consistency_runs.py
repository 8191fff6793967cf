"""What the suites around paddock consistency share."""
import re
from pathlib import Path

from lab.basics import BUILD, wait_for
from lab.ensemble import Ensemble


def command(cluster: Ensemble, *options: str, chroot: str = "") -> list[str]:
    return [f"{BUILD}/paddock", "consistency", "--server", cluster.hosts() + chroot, "--timeout=60s",
            "--out", f"{cluster.folder}/out", *options]


def wait_progress(log: Path, answers: int = 100) -> None:
    """Waits until the workload with that log has got so many more answers."""
    def count() -> int:
        return max(map(int, re.findall(r"ok=(\d+)", log.read_text() if log.exists() else "")), default=0)
    goal = count() + answers
    wait_for("the clients to work", lambda: count() >= goal, step=0.1)
