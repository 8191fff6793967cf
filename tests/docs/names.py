"""Links, commands and flags that the pages name must exist, and generated pages must be current."""
import functools
import re
import subprocess
from pathlib import Path
from typing import Iterator

import pages
import reference
from lab.basics import BUILD, ROOT
from lab.scenarios import Broken, scenario
from programs import commands_below, help_of, output

PROGRAMS = [*reference.DAEMONS, "paddock", "zk-migrate", "paddock-store", "paddock-node", "paddock-bench",
            "paddock-check"]
MAIN_PATH = ["start", "guides", "operations", "moving"]
MAIN_PATH_WORDS_MAX = 50_000
FLAG = re.compile(r"(?<![\w-])--([a-zA-Z][\w.-]*\w)(?![\w*-])")


def report(faults: list[str]) -> None:
    if faults:
        raise Broken("".join(f"\n      {fault}" for fault in sorted(set(faults))))


def flags_in(text: str) -> set[str]:
    return {name.lower().replace("-", "_").removeprefix("no_") for name in FLAG.findall(text)}


@functools.cache
def flags_of(command: str) -> set[str]:
    """Returns the flags that the help of a command, or of any command below it, names."""
    if command in reference.DAEMONS:
        return flags_in(output(command, "--help=markdown") + output(command))
    return flags_in("".join(map(output, commands_below(command))))


def faults_of_call(program: str, arguments: str) -> Iterator[str]:
    command, words = program, arguments.split()
    while words and help_of(command).commands and re.fullmatch(r"[a-z][a-zA-Z]*", words[0]):
        word = words.pop(0)
        if word == "help":
            continue
        if not any(name.split()[0] == word for name in help_of(command).commands):
            yield f"there is no command {command} {word}"
            return
        if word not in help_of(command).commands:   # the first of two words, as in "zk-migrate sync start"
            if not words or f"{word} {words[0]}" not in help_of(command).commands:
                break
            word += f" {words.pop(0)}"
        command += f" {word}"
    for flag in flags_in(arguments) - flags_of(command):
        yield f"{command} has no flag --{flag}"


def faults_of_code(piece: str, in_manual: bool) -> Iterator[str]:
    """In the manual, a flag without a program must be ours. Write another program's with its name: `curl --json`."""
    piece = re.sub(r"'[^']*'| #.*| -- .*", "", piece)
    start = r"(?:^|[;|&(] ?|^\$ |\bsudo (?:-u \w+ )?|\b(?:build|bin)/)"
    for program, arguments in re.findall(rf"{start}({'|'.join(PROGRAMS)}) ([^;|&)]*)", piece):
        yield from faults_of_call(program, arguments)
    if in_manual and piece.startswith("--"):
        for flag in flags_in(piece).difference(*map(flags_of, PROGRAMS)):
            yield f"no program has the flag --{flag}"


@scenario
def links_lead_somewhere() -> None:
    faults = []
    for page in pages.every_page():
        for link in pages.links(page):
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            if not target.exists() or anchor and target.suffix == ".md" and anchor not in pages.anchors(target):
                faults.append(f"{page.relative_to(ROOT)}: {link}")
    report(faults)


@scenario
def index_lists_every_page() -> None:
    index = Path(ROOT, "docs/README.md")
    listed = {index, *(index.parent / link for link in pages.links(index))}
    report([str(page.relative_to(ROOT)) for page in pages.every_page()
            if index.parent in page.parents and page not in listed])


@scenario
def main_path_is_short() -> None:
    words = sum(len(page.read_text("utf-8").split())
                for part in MAIN_PATH for page in Path(ROOT, "docs", part).glob("*.md"))
    if not 0 < words <= MAIN_PATH_WORDS_MAX:
        raise Broken(f"{', '.join(MAIN_PATH)} have {words} words, and the limit is {MAIN_PATH_WORDS_MAX}: "
                     "shorten a page, or move details to docs/reference")


@scenario
def commands_and_flags_exist() -> None:
    names = {page: str(page.relative_to(ROOT)) for page in pages.every_page()}
    report([f"{name}: {fault}" for page, name in names.items() if name not in reference.PAGES
            for piece in pages.code(page) for fault in faults_of_code(piece, name.startswith(("README", "docs/")))])


@scenario
def generated_pages_are_current() -> None:
    texts = {name: generate() for name, generate in reference.PAGES.items()}
    texts["docs/configuration.md"] = subprocess.check_output([f"{BUILD}/tests/store/test_config", "--docs"], text=True)
    report([f"{name} is stale: run make docs" for name, text in texts.items()
            if Path(ROOT, name).read_text("utf-8") != text])
