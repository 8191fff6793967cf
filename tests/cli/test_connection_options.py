"""The options that choose a cluster are read as people write them, and a mistake gives the documented exit status."""
import subprocess
from pathlib import Path

import pytest
from lab.basics import BUILD, free_port

pytestmark = pytest.mark.commit
USAGE, NO_ANSWER, NO_CLUSTER = 2, 3, 4


def paddock(home: Path, *arguments: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([f"{BUILD}/paddock", *arguments], env={"HOME": str(home)}, cwd=home, capture_output=True,
                          text=True, check=False)


@pytest.mark.parametrize("option", ["--dir", "--context"])
@pytest.mark.parametrize("command", ["user list", "backups status", "app list", "tasks"])
def test_an_unknown_cluster_has_its_own_status(tmp_path: Path, command: str, option: str) -> None:
    done = paddock(tmp_path, *command.split(), option, "nowhere")
    assert done.returncode == NO_CLUSTER, done.stderr


def test_too_many_servers_are_refused(tmp_path: Path) -> None:
    done = paddock(tmp_path, "status", "--server", ",".join([f"127.0.0.1:{free_port()}"] * 65))
    assert done.returncode == USAGE, done.stderr


@pytest.mark.parametrize("line_end", [b"", b"\n", b"\r\n"])
def test_the_password_of_a_key_may_have_any_line_end(tmp_path: Path, line_end: bytes) -> None:
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt group:P-256 -subj /CN=me -passout pass:word -keyout key.pem "
                   "-out cert.pem".split(), cwd=tmp_path, check=True, capture_output=True)
    (tmp_path / "password").write_bytes(b"word" + line_end)
    done = paddock(tmp_path, "zk", "ls", "--server", f"127.0.0.1:{free_port()}", "--timeout=100ms", "--tls",
                   "--ca=cert.pem", "--cert=cert.pem", "--key=key.pem", "--key-password-file=password")
    assert done.returncode == NO_ANSWER, done.stderr
