"""Finds the commands that Paddock's messages tell their reader to run."""
import functools
import itertools
import re
import shlex
from pathlib import Path

from lab.basics import ROOT

ARGUMENT = re.compile(r"--[a-z].*|.*[/#=\d].*|\w+\.\w.*|all")
PLACEHOLDER = re.compile(r"(.*=)?[A-Z_]{2,}\W*")


@functools.cache
def commands() -> dict[str, int]:
    """Returns each command, with the number of arguments that it needs."""
    rows = re.findall(r'(?m)^[A-Z]+\("([a-z -]+)",\s+\w+,\s+"[^"]*",\s+(\d+),',
                      Path(ROOT, "cli/commands.tbl").read_text())
    return {name: int(least) for name, least in rows}


def cures_in(message: str) -> list[str]:
    """Returns the commands without the word "paddock". It leaves out those that their reader must complete."""
    found = []
    message = re.sub(r"(?m)^paddock [a-z -]+:", "", message)  # A command begins its error with its own name.
    for clause in re.findall(r"(?m)\bpaddock (?=(.*?)(?:[.,;:)](?: |$)|`|$))", message):
        name = max((name for name in commands() if f"{clause} ".startswith(f"{name} ")), key=len, default="")
        words = [word.strip("'") for word in clause[len(name):].split()]
        arguments = list(itertools.takewhile(ARGUMENT.fullmatch, words))
        if (name and sum(not word.startswith("--") for word in arguments) >= commands()[name]
                and not any(map(PLACEHOLDER.fullmatch, words[:len(arguments) + 1]))):
            found.append(shlex.join([*name.split(), *arguments]))
    return found
