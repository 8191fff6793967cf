"""The list of parts, in SPDX 2.3."""
import json
import re
import time
import uuid
from pathlib import Path
from typing import Any
from urllib.parse import quote

from common import Failure
from packages import Package


def element(name: str, version: str) -> dict[str, Any]:
    return {"SPDXID": "SPDXRef-" + re.sub(r"[^A-Za-z0-9.]", "-", name), "name": name, "versionInfo": version,
            "downloadLocation": "NOASSERTION", "filesAnalyzed": False}


def debian_element(package: Package, source: str) -> dict[str, Any]:
    upstream = quote(source.replace(" ", "@"))
    return element(package.name, package.version) | {
        "supplier": "Organization: Debian",
        "checksums": [{"algorithm": "SHA256", "checksumValue": package.sha256}] if package.sha256 else [],
        "sourceInfo": f"built package from: {source}",
        "externalRefs": [{
            "referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
            "referenceLocator": f"pkg:deb/debian/{quote(package.name)}@{quote(package.version)}"
                                f"?distro=debian-12&upstream={upstream}"}]}


def document(name: str, version: str, digest: str, packages: dict[Package, str], epoch: int) -> str:
    """`packages` gives the source package of each."""
    product, parts = element("paddock", version), [debian_element(*each) for each in sorted(packages.items())]
    return json.dumps({
        "spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT", "name": name,
        "documentNamespace": uuid.uuid5(uuid.NAMESPACE_OID, digest).urn,
        "creationInfo": {"created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(epoch)),
                         "creators": [f"Tool: paddock-{version}"]},
        "documentDescribes": [product["SPDXID"]],
        "packages": [product, *parts],
        "relationships": [{"spdxElementId": product["SPDXID"], "relationshipType": "CONTAINS",
                           "relatedSpdxElement": part["SPDXID"]} for part in parts],
    }, indent=1) + "\n"


def read(file: Path) -> list[Package]:
    """Returns Debian's packages in a document that any version of the builder has written."""
    try:
        parts = [Package(part["name"], part["versionInfo"], "") for part in json.loads(file.read_bytes())["packages"]
                 if part.get("supplier") == "Organization: Debian"]
    except (ValueError, LookupError, TypeError, AttributeError):
        parts = []
    if not parts:
        raise Failure(f"{file} lists no package of Debian: give the .spdx.json that lies beside the image")
    return parts
