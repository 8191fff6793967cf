"""Writes a benchmark's results into tests/bench/RESULTS.md."""
import os
import time
from pathlib import Path
from typing import Iterable

from lab.basics import ROOT


def measured_today() -> str:
    return f"Measured {time.strftime('%Y-%m-%d')} on {os.cpu_count()} cores."


def write_section(target: str, lines: Iterable[str]) -> None:
    """Replaces the text between the page's two markers for `make TARGET`."""
    begin, end = f"<!-- begin: make {target} -->", f"<!-- end: make {target} -->"
    page = Path(ROOT, "tests/bench/RESULTS.md")
    text = page.read_text(encoding="utf-8")
    section = "\n".join([begin, "", *lines, "", ""])
    page.write_text(text[:text.index(begin)] + section + text[text.index(end):], encoding="utf-8")
    print(f"{target}: tests/bench/RESULTS.md is written")
