"""make discovery-check: paddock-dns and paddock-lb on real clusters. ONLY=dns,lb-labels runs some scenarios."""
import sys

import balancing  # noqa: F401 (its scenarios)
import names  # noqa: F401 (its scenarios)
import resolvers  # noqa: F401 (its scenarios)
import routing  # noqa: F401 (its scenarios)
import shares  # noqa: F401 (its scenarios)
import templates  # noqa: F401 (its scenarios)
import updates  # noqa: F401 (its scenarios)
from lab.scenarios import run

if __name__ == "__main__":
    sys.exit(run("discovery"))
