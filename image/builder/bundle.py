"""The update bundle, as image/bundle.h describes it."""
import hashlib
import json
from pathlib import Path
from typing import Any

from common import SOURCE, VERSION, run, write
from kernel import sections_of
from rootfs import Verity

FORMAT = 1
PAGE_BYTES = 4096
HEADER_BYTES = 2 * PAGE_BYTES


def assemble(path: Path, facts: dict[str, Any], payload: bytes, spans: dict[str, tuple[int, int]]) -> None:
    parts = {name: {"offset": HEADER_BYTES + start, "bytes": length,
                    "sha256": hashlib.sha256(payload[start:start + length]).hexdigest()}
             for name, (start, length) in spans.items()}
    manifest = json.dumps({"format": FORMAT, **facts, "parts": parts})
    write(path, manifest.encode().ljust(PAGE_BYTES) + bytes(PAGE_BYTES) + payload)


def create_extension(path: Path, version: str, name: str, root: bytes, verity: Verity) -> None:
    assemble(path, {"version": version, "extension": {"name": name, **verity._asdict()}}, root,
             {"root": (0, len(root))})


def create(path: Path, version: str, variant: str, root: bytes, unified: Path) -> None:
    kernel = unified.read_bytes()
    sections = {name: (len(root) + offset, length) for name, (offset, length) in sections_of(unified).items()}
    start, length = sections[".cmdline"]
    payload = root + kernel
    script = b"set arguments='%s'\n" % payload[start:start + length] + (SOURCE / "args.cfg").read_bytes()
    spans = {"root": (0, len(root)), "kernel.efi": (len(root), len(kernel)), "linux": sections[".linux"],
             "initrd": sections[".initrd"], "args.cfg": (len(payload), len(script))}
    assemble(path, {"version": version, "variant": variant, "paddock": VERSION}, payload + script, spans)


def read(path: Path, name: str) -> bytes:
    """One part, or the page "manifest"."""
    with path.open("rb") as file:
        manifest = file.read(PAGE_BYTES)
        if name == "manifest":
            return manifest
        part = json.loads(manifest)["parts"][name]
        file.seek(part["offset"])
        return file.read(part["bytes"])


def arguments(path: Path) -> str:
    return read(path, "args.cfg").decode().split("'")[1]


def sign(path: Path, key: Path, work: Path) -> None:
    manifest = write(work / "manifest", read(path, "manifest"))
    run("openssl", "dgst", "-sha256", "-sign", key, "-out", work / "signature", manifest)
    signature = (work / "signature").read_bytes()
    with path.open("r+b") as file:
        file.seek(PAGE_BYTES)
        file.write(len(signature).to_bytes(4, "big") + signature)
