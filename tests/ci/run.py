"""make ci-check: .ci/run in a small repository, with suites that fail in each way that could be overlooked."""
import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Iterator

from lab.basics import BUILD, ROOT, wait_for
from lab.scenarios import Broken, expect, run, scenario

MAKEFILE = "print-MODULE_DIRS:\n\t@echo store\nprint-%:\n\t@echo\nabsent:\n\t@exit 77\n"
PYTHON = "/usr/bin/python3"


class Repository:
    def __init__(self, top: Path) -> None:
        self.top = top
        self.env = {"PATH": "/usr/bin:/bin", "HOME": str(top), "O": BUILD}
        shutil.copytree(Path(ROOT, "tests/lab"), top / "tests/lab")
        for script in (".ci/run", ".ci/suites", ".ci/list-opened", "tests/store/upgrade/old"):
            (top / script).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(Path(ROOT, script), top / script)
        self.shell("git init -q")
        self.commit({"Makefile": MAKEFILE, ".gitignore": "/build\n/.ci/results\n/.ci/opened\n"})

    def shell(self, command: str, status: int = 0, says: str = "") -> str:
        done = subprocess.run(["bash", "-c", command], cwd=self.top, env=self.env, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=300)
        if done.returncode != status or not re.search(says, done.stdout):
            raise Broken(f"{command}: status {done.returncode}, want {status} and {says!r}:\n{done.stdout}")
        return done.stdout

    def commit(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.top / name).parent.mkdir(exist_ok=True)
            (self.top / name).write_text(text)
        self.shell("git add -A && git -c user.name=test -c user.email=test@example.org commit -qm change")

    def steps(self, tier: str, **commands: str) -> None:
        """Each step depends on the folder of its own name."""
        self.commit({".ci/steps": "".join(f"{tier} alone {name} part 9 any {name} {command}\n"
                                          for name, command in commands.items())})

    def suite(self, *bodies: str) -> None:
        """Makes the step `suite`, with the scenarios s0, s1 and so on."""
        head = ("import os, subprocess, sys\nfrom lab import conda, secure\nfrom lab.basics import wait_for\n"
                "from lab.scenarios import *\n")
        scenarios = "".join(f"@scenario\ndef s{number}():\n    {body}\n" for number, body in enumerate(bodies))
        self.commit({"suite.py": f"{head}{scenarios}sys.exit(run('suite'))\n"})
        self.steps("commit", suite=f"{PYTHON} suite.py")


@contextlib.contextmanager
def repository() -> Iterator[Repository]:
    with tempfile.TemporaryDirectory(prefix="paddock-ci-") as top:
        yield Repository(Path(top))


@scenario
def a_sound_suite_passes() -> None:
    with repository() as r:
        r.suite("p = subprocess.Popen('false'); watch('p', p); expect_exit(p); p.wait()")
        r.shell(".ci/run", says="1 scenarios, 0 failed")


@scenario
def a_later_obstacle_erases_no_failure() -> None:
    with repository() as r:
        r.suite("expect('one', 1, 2)", "conda.not_run('of a fault')", "sys.exit(0)", "pass")
        r.shell("ALLOW_NOT_RUN=suite .ci/run", 1, r"ok +s3[\s\S]*4 scenarios, 3 failed")


@scenario
def a_printed_failure_counts_with_any_status() -> None:
    with repository() as r:
        r.steps("commit", zero="echo FAIL one", other="echo FAIL two; exit 77")
        r.shell("ALLOW_NOT_RUN=zero,other .ci/run", 1, "FAILED: zero\nFAILED: other")


@scenario
def a_missing_need_fails_unless_allowed() -> None:
    with repository() as r:
        r.steps("commit", history=f"{PYTHON} -m lab.released", make="make -s absent", part="echo NOT RUN: a scenario",
                conda=f"PATH=/absent PADDOCK_TEST_TOOLS=build/empty {PYTHON} -c "
                      "'from lab import conda; conda.package(\"vault\")'")
        r.shell(".ci/run", 1, "NOT RUN: history\nNOT RUN: make\nNOT RUN: part\nNOT RUN: conda")
        r.shell("ALLOW_NOT_RUN=history,make,part .ci/run", 1)
        r.shell("ALLOW_NOT_RUN=history,make,part,conda .ci/run")


@scenario
def a_step_that_needs_root_fails_without() -> None:
    with repository() as r:
        r.commit({".ci/steps": "commit alone mounts part 9 root code true\n"})
        as_nobody = "chown -R nobody . && setpriv --reuid=nobody " if os.geteuid() == 0 else ""
        r.shell(as_nobody + ".ci/run", 1, "NOT RUN: mounts")


@scenario
def a_step_that_no_lane_takes_fails() -> None:
    with repository() as r:
        r.commit({".ci/steps": "commit misspelt lost part 9 any code true\n"})
        r.shell(".ci/run", 1, "UNFINISHED: lost")


@scenario
def an_unexpected_exit_fails() -> None:
    with repository() as r:
        r.suite("p = subprocess.Popen('false'); watch('daemon', p); p.wait()",
                "with secure.SecureCluster(masters=0) as c: pid = c.daemons()['server.1']['pid']; os.kill(pid, 9); "
                "wait_for('its end', lambda: c.has_ended(pid))")
        r.shell(".ci/run", 1, r"FAIL  s0: .*daemon.*status 1[\s\S]*FAIL  s1: .*server.1")


@scenario
def the_long_tier_resumes() -> None:
    with repository() as r:
        r.steps("long", store="echo store >>build/ran", agent="echo agent >>build/ran; test -e agent/mended",
                cli="echo cli >>build/ran; test -e build/go || exec tail -f /dev/null")
        ran = r.top / "build/ran"
        with subprocess.Popen([".ci/run", "long"], cwd=r.top, env=r.env, stdout=subprocess.DEVNULL) as first:
            try:
                wait_for("the third step", lambda: ran.exists() and "cli" in ran.read_text())
            finally:
                first.terminate()
        expect("the status after the stop", first.returncode, 1)
        r.shell(".ci/suites lacking", says="^agent cli\n")
        r.shell("touch build/go; .ci/run long", 1, r"FAILED at \w{8}, and unchanged since: agent")
        r.shell("mkdir agent; touch agent/mended; .ci/run long", says="not recorded.*: agent")
        r.shell(".ci/run changed", says="long agent\n")
        r.commit({})
        r.shell(".ci/run long")
        expect("the steps that ran", ran.read_text().split(), ["store", "agent", "cli", "cli", "agent", "agent"])
        r.shell(".ci/suites lacking", says="^\n")
        r.commit({"store/tree.c": ""})
        r.shell(".ci/suites lacking", says="^store\n")


@scenario
def a_result_depends_on_the_scripts_that_its_step_opened() -> None:
    with repository() as r:
        r.commit({"tests/one.py": "import shared", "tests/two.py": "import shared; exit(1)", "tests/shared.py": "",
                  ".ci/steps": "".join(f"long alone {name} part - any code {PYTHON} tests/{name}.py\n"
                                       for name in ("one", "two"))})
        r.shell(".ci/run long", 1, "FAILED: two")
        r.commit({"tests/one.py": "import shared; pass"})
        r.shell(".ci/run long", 1, r"FAILED at \w{8}, and unchanged since: two")
        r.commit({"tests/two.py": "import shared"})
        r.shell(".ci/suites lacking", says="^two\n")
        for file in ("tests/shared.py", "tests/added.py", "store/tree.c"):
            r.shell(".ci/run long && .ci/suites lacking", says="\n\n$")
            r.commit({file: "pass"})
            r.shell(".ci/suites lacking", says="^one two\n")
        r.shell(f"echo __pycache__ >>.git/info/exclude; {PYTHON} -m py_compile tests/shared.py && .ci/run long")
        r.commit({"tests/shared.py": "pass  # Python has read only its bytecode."})
        r.shell(".ci/suites lacking", says="^one two\n")


@scenario
def saved_results_count_in_another_clone() -> None:
    with repository() as r:
        r.commit({"tests/one.py": "", "tests/two.py": "exit(1)", "tests/three.py": "",
                  ".ci/steps": "".join(f"long alone {name} part - any code {PYTHON} tests/{name}.py\n"
                                       for name in ("one", "two", "three"))})
        r.shell(".ci/run long", 1, "FAILED: two")
        r.shell("echo pass >tests/three.py; .ci/suites save", 1, "Commit your changes first")
        r.commit({})
        r.shell(".ci/suites save", says="has 2 results")
        r.commit({})
        r.shell("git clone -q . build/clone; cd build/clone; .ci/suites lacking; .ci/suites failed; .ci/suites save",
                says=r"^two three\nFAILED at \w{8}, and unchanged since: two\n.* has 2 results")
        r.shell("cd build/clone; echo pass >tests/one.py; .ci/suites lacking", says="^one two three\n")


@scenario
def the_files_of_one_long_step_leave_the_other_results() -> None:
    with repository() as r:
        r.commit({".ci/steps": "".join(f"{tier} alone {name} part 9 any code true\n" for tier, name in
                                       (("long", "upstream"), ("long", "other"), ("commit", "quick")))})
        r.shell(".ci/run long")
        r.commit({".ci/suites": (r.top / ".ci/suites").read_text() + "# a comment\n"})
        r.shell(".ci/suites lacking", says="^\n")
        r.shell(".ci/suites select changed HEAD~", says="^alone quick ")
        r.commit({"tests/store/upstream/Races.java": ""})
        r.shell(".ci/suites lacking", says="^upstream\n")
        r.commit({"tests/store/Shared.java": ""})
        r.shell(".ci/suites lacking", says="^upstream other\n")


@scenario
def a_row_of_the_table_leaves_the_results_of_other_steps() -> None:
    def table(preparation: str, **commands: str) -> dict[str, str]:
        rows = [f"long alone {name} part - any code {command}\n" for name, command in commands.items()]
        return {".ci/steps": "".join((f"both first tools - 9 any code {preparation}\n", *rows))}

    with repository() as r:
        r.commit(table("true", one="true", two="true"))
        r.shell(".ci/run long")
        r.commit(table("true", one="true", two="echo", three="true"))
        r.shell(".ci/suites lacking", says="^two three\n")
        r.commit(table("echo", one="true", two="true"))
        r.shell(".ci/suites lacking", says="^one two\n")


@scenario
def a_step_with_the_name_of_a_part_runs_alone() -> None:
    with repository() as r:
        r.commit({".ci/steps": "".join(f"long alone {name} image - any {name} echo {name} >>build/ran\n"
                                       for name in ("image", "sealing"))})
        r.shell(".ci/run long step:image")
        r.shell(".ci/suites lacking", says="^sealing\n")
        r.commit({"image/init.c": ""})
        r.shell(".ci/suites affected HEAD~", says=r"\.ci/run long step:image\n")
        r.shell(".ci/run long step:absent", 2, "has no step:absent here")
        r.shell(".ci/run long image", says="whole part image. For only its step of that name, write step:image")
        expect("the steps that ran", (r.top / "build/ran").read_text().split(), ["image", "image", "sealing"])


@scenario
def repeat_prints_failure_rates() -> None:
    with repository() as r:
        r.suite("pass", "os.mkdir('build/once')")
        r.shell(".ci/run repeat 2 suite", 1, "suite s0 +0 of 2 failed +0%\nsuite s1 +1 of 2 failed +50%")


if __name__ == "__main__":
    sys.exit(run("ci"))
