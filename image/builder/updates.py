"""Finds the packages of an image for which Debian has newer versions, by this machine's package lists."""
import os
import time
from typing import Iterable

import apt_pkg

import packages
from common import CONTENTS, VARIANTS, Failure, run, say
from packages import Package

LISTS_AGE_DAYS_MAX = 7  # Debian's security archive declares its own lists invalid after a week
DAY_SECONDS = 86400


def check_lists() -> None:
    """Old lists, or lists without the security archive, would show every image as current."""
    files = run("apt-get", "indextargets", "--format", "$(FILENAME)", "Identifier: Packages",
                "Codename: bookworm-security").split()
    if not files:
        raise Failure("apt does not know Debian's bookworm-security: add it to the sources, and run `apt-get update`")
    days = (time.time() - max(map(os.path.getctime, files))) / DAY_SECONDS
    if days > LISTS_AGE_DAYS_MAX:
        raise Failure(f"the list of security updates is {days:.0f} days old: run `apt-get update`")


def outdated(used: Iterable[Package]) -> list[str]:
    check_lists()
    lines = []
    for package in sorted(used):
        # Each kernel is a package of its own, so only the meta package knows the newest.
        is_kernel = package.name.startswith("linux-image-")
        offer = packages.candidate(CONTENTS[VARIANTS[0]]["kernel"] if is_kernel else package.name)
        if apt_pkg.version_compare(offer.version, package.version) > 0:
            is_security = any(origin.label == "Debian-Security" for origin in offer.origins)
            lines.append(f"  {package.name:<32} {package.version} -> {offer.version}" +
                         ("  (security update)" if is_security else ""))
    return lines


def report(used: Iterable[Package]) -> int:
    """Prints the outdated packages. Returns the exit status: 1 if there are any."""
    lines = outdated(used)
    if lines:
        say("\n".join(["Debian has newer versions of these packages. `make image-lock` takes them:", *lines]))
    else:
        say("all packages have the newest version that Debian offers")
    return 1 if lines else 0


def mention(used: Iterable[Package]) -> None:
    """Reports at the end of a build, which must also work without a mirror."""
    try:
        report(used)
    except Failure as failure:
        say(f"the packages were not checked for updates, because {failure}")
