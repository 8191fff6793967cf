"""The builder's list of packages for which Debian has newer versions."""
import json
import subprocess
import sys

from lab.scenarios import expect, scenario
from releases import FOLDER, SHELL_ONLY, command, release


@scenario
def outdated_packages() -> None:
    command("apt-get", "update")
    document = json.loads(release("1.0", SHELL_ONLY).file(".spdx.json").read_text())
    parts = {part["name"]: part for part in document["packages"]}
    expect("the source of libssl3", parts["libssl3"]["sourceInfo"].split()[-2], "openssl")
    expect("llhttp is listed", "node-llhttp" in parts, True)
    kernel, = (name for name in parts if name.startswith("linux-image-"))
    for name, part in parts.items():
        part["versionInfo"] = "1" if name in (kernel, "libssl3") else "99:1"
    (FOLDER / "old.json").write_text(json.dumps(document))
    done = subprocess.run([sys.executable, "image/builder/main.py", "outdated", "--sbom", FOLDER / "old.json"],
                          capture_output=True, text=True)
    expect(f"the list ({done.stderr})", (done.returncode, [line.split()[0] for line in done.stdout.splitlines()[1:]]),
           (1, ["libssl3", kernel]))
