"""make scope-app-check: the app of the map, with probes that the test plays. ONLY=search,logins runs some scenarios."""
import sys

import bad_input  # noqa: F401 (its scenarios)
import lifetimes  # noqa: F401 (its scenarios)
import logins  # noqa: F401 (its scenarios)
import views  # noqa: F401 (its scenarios)
from lab.scenarios import run

if __name__ == "__main__":
    sys.exit(run("scope-app"))
