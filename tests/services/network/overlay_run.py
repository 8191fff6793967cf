"""make overlay-check: the scenarios of the overlay network."""
import sys

import overlay_encryption  # noqa: F401
import overlay_nodes  # noqa: F401
import overlay_tasks  # noqa: F401
from lab.scenarios import run

sys.exit(run("overlay"))
