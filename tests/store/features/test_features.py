"""Runs features.py: logins, limits, local sessions, read-only mode, and garbage on every port."""
import pytest

from lab.namespaces import own_folder
from lab.programs import run_script

pytestmark = [pytest.mark.isolated("network"), pytest.mark.serial("java")]


@pytest.mark.commit
@pytest.mark.needs("root")
def test_features() -> None:
    with own_folder("/dev/shm"):  # The test measures its free space, which the simulators would change.
        run_script("tests/store/features/features.py", EXCEPT="slow-readers,limits-silent")


@pytest.mark.release
@pytest.mark.alone
def test_slow_and_silent_clients() -> None:
    run_script("tests/store/features/features.py", ONLY="slow-readers,limits-silent")
