"""make logs-check: forwarding, retention and search with real daemons. ONLY=syslog,up runs some scenarios."""
import sys

import appliances  # noqa: F401 (its scenarios)
import forwarding  # noqa: F401 (its scenarios)
import whole  # noqa: F401 (its scenarios)
from lab.scenarios import run

if __name__ == "__main__":
    sys.exit(run("logs"))
