"""What the built programs say about themselves with --help."""
import functools
import re
import subprocess
from dataclasses import dataclass

from lab.basics import BUILD


@functools.cache
def output(command: str, flag: str = "--help") -> str:
    program, *words = command.split()
    if (program, flag) == ("paddock", "--help"):
        flag = "--help=all"
    return subprocess.check_output([f"{BUILD}/{program}", *words, flag], text=True)


@dataclass
class Help:
    usage: str
    summary: str
    options: dict[str, str]     # "-d, --dir FOLDER" and its meaning
    commands: list[str]


@functools.cache
def help_of(command: str) -> Help:
    """Parses the help of a command such as "paddock app deploy"."""
    usage, _, rest = re.sub(r"\AExample:\n(.+\n)+\n", "", output(command)).partition("\n\n")
    rows = re.findall(r"^  (\S.*?)  +(\S.*)$", re.sub(r"\n {9,}", "  ", rest), re.M)
    summary = "" if rest.startswith(" ") else rest.partition("\n\n")[0]
    return Help(usage.removeprefix("usage: "), " ".join(summary.split()),
                {name: " ".join(text.split()) for name, text in rows if name.startswith("-")},
                [name.removesuffix(" ...") for name, _ in rows if " COMMAND [options]" in usage and name[0] != "-"])


def commands_below(command: str) -> list[str]:
    """Returns the commands that do something, in the order of the help: "paddock up", "paddock app deploy"."""
    names = help_of(command).commands
    return [leaf for name in names for leaf in commands_below(f"{command} {name}")] if names else [command]
