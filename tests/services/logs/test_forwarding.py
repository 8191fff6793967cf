"""What paddock-logs delivers of the output of real tasks, and of the logs of daemons."""
import contextlib
import glob
import gzip
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Iterator

import pytest

from agent.agent_node import UNTIL_GO, custom_task, expect_in, node
from lab import web
from lab.basics import BUILD, need, wait_for
from lab.cluster import processes_below
from lab.framework import task
from services.logs.forwarder import app_task, forwarding
from services.logs.receivers import LOGIN, TOKEN, BulkServer, Rsyslog, make_certificate

pytestmark = [pytest.mark.release, pytest.mark.isolated("network"), pytest.mark.needs("root")]
TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
ROTATION = {"paddock.outputSize": "20KB", "paddock.outputFiles": 200, "paddock.outputCompress": "true"}
ODD_LINES = r"printf 'caf\351 \033[1m\n\ncrlf\r\n'; head -c 150000 /dev/zero | tr '\0' x; echo; printf unfinished"


def numbers(first: int, last: int) -> list[str]:
    return [str(number) for number in range(first, last + 1)]


def test_syslog_outage() -> None:
    """A task writes numbered lines while rsyslog stands still, is killed, and stays away. Meanwhile the agent and the
    forwarder are killed too, and the task's files are rotated and compressed."""
    counting = 'i=0; until [ -e go ]; do seq $((i + 1)) $((i + 200)); i=$((i + 200)); sleep 0.1; done; echo $i >total'
    with node(ROTATION, checkpoint=True, failover_timeout=600) as n, Rsyslog(n.cluster.folder) as rsyslog, \
            forwarding(n.cluster.folder, {**rsyslog.flags, "agent_work_dir": n.work_dir}) as f:
        n.run(app_task("counter", "/shop/counter", counting))
        wait_for("the first lines", lambda: rsyslog.messages(task="counter"))
        rsyslog.signal(signal.SIGSTOP)  # what the kernel takes for it from now on is lost with it
        taken = f.metric("waiting_lines")
        wait_for("more lines to be sent", lambda: f.metric("waiting_lines") > taken + 1000, step=0.1)
        rsyslog.kill()
        back_at = time.monotonic() + float(os.environ.get("OUTAGE_SECONDS", "0"))
        f.wait_metric("receiver_up", 0)
        n.agent.kill()
        f.kill()
        wait_for("the task to go on", lambda: glob.glob(n.sandbox("counter") + "/stdout.3.gz"))
        n.start()
        f.start()
        wait_for("the lines to be counted as waiting", lambda: f.metric("waiting_lines") > 10000, step=0.1)
        wait_for("the end of the outage", lambda: time.monotonic() >= back_at, seconds=600, step=0.1)
        n.touch("counter")
        n.framework.wait_state("counter", "TASK_FINISHED")
        total = int(Path(n.sandbox("counter"), "total").read_text())
        rsyslog.start()
        wait_for("the last line", lambda: rsyslog.messages(task="counter")[-1].text == b"%d" % total, step=0.2)
        f.wait_metric("waiting_lines", 0)
        arrived = [m.text.decode() for m in rsyslog.messages(task="counter")]
        assert sorted(set(numbers(1, total)) - set(arrived))[:10] == [], "lines that never arrived"
        assert f.metric("dropped_lines_total") == 0, "dropped"
        print(f"      {total} lines written, all arrived, {len(arrived) - total} of them twice")


def test_syslog_labels_and_odd_lines() -> None:
    with node({"log_format": "json"}) as n, Rsyslog(n.cluster.folder, wants_certificate=True) as rsyslog:
        flags = {**rsyslog.flags, "agent_work_dir": n.work_dir, "files": n.agent.log_path}
        n.run(app_task("odd", "/shop/web", "echo warning >&2; " + ODD_LINES), "TASK_FINISHED")
        n.run(custom_task("own", "echo from my executor"), "TASK_FAILED")
        n.run_group("pod", app_task("member", "/shop/pod", "echo in a group"))
        n.framework.wait_state("member", "TASK_FINISHED")
        n.headers["traceparent"] = f"00-{TRACE_ID}-00f067aa0ba902b7-01"
        n.call("SET_LOGGING_LEVEL", level=0, duration={"nanoseconds": 1})
        with forwarding(n.cluster.folder, flags) as f:
            f.wait_metric("receiver_up", 0)
            assert f.metric("forwarded_lines_total") == 0, "delivered without a certificate"
        with forwarding(n.cluster.folder, {**flags, "cert_file": rsyslog.cert, "key_file": rsyslog.key}):
            wait_for("the unfinished line", lambda: b"unfinished" in [m.text for m in rsyslog.messages(task="odd")])
        out = rsyslog.messages(task="odd", stream="stdout")
        assert (out[0].priority, out[0].host, out[0].program, out[0].kind) == \
            ("user.info", "node-7", "shop_web", "stdout"), "head"
        assert {name: out[0].labels[name] for name in ("app", "task", "node")} == \
            {"app": "/shop/web", "task": "odd", "node": "node-7"}, "labels"
        assert b"".join(m.text + (b"" if "continues" in m.labels else b"\n") for m in out) == \
            b"caf\xe9 \x1b[1m\n\ncrlf\n" + b"x" * 150000 + b"\nunfinished\n", "lines"
        assert [m.text for m in rsyslog.messages(task="odd", stream="stderr")] == [b"warning"], "stderr"
        assert [m.text for m in rsyslog.messages(app="/shop/pod", task="member")] == [b"in a group"], "a group's task"
        assert [m.text for m in rsyslog.messages(task="own")] == [b"from my executor"], "a custom executor"
        traced = rsyslog.messages(component="paddock-agent", trace_id=TRACE_ID)[0]
        assert (traced.priority, json.loads(traced.text)["trace_id"]) == ("daemon.info", TRACE_ID), "a daemon's line"


def test_bulk_formats_and_refusals() -> None:
    """Elasticsearch and Splunk each get all lines but the one that they refuse, through small and failing requests."""
    busy = {"7", "2500"}

    def judge(document: dict[str, str]) -> int:
        if document["message"] in busy and "@timestamp" in document:
            busy.remove(document["message"])
            return 429
        return 400 if document["message"] == "13" else 201

    with node() as n, BulkServer(n.cluster.folder) as server:
        server.judge, server.body_bytes_max = judge, 100000
        flags = {**server.elasticsearch, **server.splunk, "splunk_index": "ops", "agent_work_dir": n.work_dir}
        began = time.time()
        n.run(app_task("numbers", "/shop/web", r"seq 3000; printf 'caf\351 \0 \042q\042\n' >&2"), "TASK_FINISHED")
        ended = time.time()
        with forwarding(n.cluster.folder, flags) as f:
            for receiver in "elasticsearch", "splunk":
                f.wait_metric("forwarded_lines_total", 3000, receiver=receiver)
                assert f.metric("dropped_lines_total", receiver=receiver, reason="rejected") == 1, "rejected"
            f.wait_metric("waiting_lines", 0)
        wanted = numbers(1, 12) + numbers(14, 3000)
        assert sorted(server.messages(stream="stdout"), key=int) == wanted, "documents"
        assert server.messages(stream="stderr") == ['caf\ufffd \0 "q"'], "text"
        assert [e["event"]["message"] for e in server.events if e["event"]["stream"] == "stdout"] == wanted, "events"
        document, event = server.documents[0], server.events[0]
        assert document["_index"] == "paddock-task-" + document["@timestamp"][:10].replace("-", "."), "index"
        for labels in document, event["event"]:
            assert (labels["app"], labels["task"], labels["node"]) == ("/shop/web", "numbers", "node-7"), "labels"
        assert (event["host"], event["source"], event["sourcetype"], event["index"]) == \
            ("node-7", "/shop/web", "paddock:task", "ops"), "event"
        assert began - 0.001 <= float(event["time"]) <= ended, "the time is that of the writing"


def test_dropped_lines_are_counted() -> None:
    """A task finishes while its receiver is down, and rotation removes most of its lines. A restart repeats nothing."""
    with node({"paddock.outputSize": "10KB", "paddock.outputFiles": 3, "paddock.outputCompress": "true"}) as n, \
            BulkServer(n.cluster.folder) as server:
        flags = {**server.elasticsearch, "agent_work_dir": n.work_dir}
        with forwarding(n.cluster.folder, flags) as f:
            n.run(task("flood", f"seq 10; {UNTIL_GO}; seq 11 50000"))
            f.wait_metric("forwarded_lines_total", 10)
        n.touch("flood")
        n.framework.wait_state("flood", "TASK_FINISHED")
        server.is_down = True
        with forwarding(n.cluster.folder, flags) as f:
            f.wait_metric("receiver_up", 0)
            dropped = int(f.metric("dropped_lines_total", reason="removed"))
            f.wait_metric("waiting_lines", 50000 - 10 - dropped)
            server.is_down = False
            f.wait_metric("waiting_lines", 0)
        assert server.messages() == numbers(1, 10) + numbers(11 + dropped, 50000), "lines"
        assert dropped > 40000, "most were dropped"


def test_tasks_that_the_agent_did_not_see_begin_or_end() -> None:
    """A task from before an upgrade has no entry in the catalog. Another one has lost its sandbox before any read."""
    with node(checkpoint=True, failover_timeout=600) as n, BulkServer(n.cluster.folder) as server:
        old = n.run(app_task("old", "/old", "echo from before; exec sleep 600"))["container_status"]["container_id"]
        gone = n.run(app_task("gone", "/gone", "seq 70"), "TASK_FINISHED")["container_status"]["container_id"]
        entry = Path(n.work_dir, "output", gone["value"])
        wait_for("the end to be noted", (entry / "ended").exists)
        n.agent.kill()
        shutil.rmtree(Path(n.work_dir, "output", old["value"]))
        shutil.rmtree(os.path.realpath(n.sandbox("gone")))
        os.utime(entry / "ended", (time.time() - 120,) * 2)
        n.start()
        with forwarding(n.cluster.folder, {**server.elasticsearch, "agent_work_dir": n.work_dir}) as f:
            wait_for("the old task's line", lambda: server.messages(app="/old") == ["from before"])
            f.wait_metric("dropped_lines_total", 70, reason="removed")
            position = Path(n.cluster.folder, "positions/elasticsearch", f"task.{entry.name}.stdout")
            wait_for("the stream to be finished", lambda: position.exists() and "finished" in position.read_text())
            n.agent.kill()
            os.utime(entry / "ended", (time.time() - 7200,) * 2)
            n.start()
            wait_for("the entry and its position to go", lambda: not entry.exists() and not position.exists())
            assert f.metric("dropped_lines_total") == 70, "counted once"


@contextlib.contextmanager
def small_disk(size: str) -> Iterator[str]:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "none", folder], check=True)
        try:
            yield folder
        finally:
            for pid in processes_below(folder):  # a cluster ends only the tasks in its own folder
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            subprocess.run(["umount", "--lazy", folder], check=True)


def test_full_disk() -> None:
    """The lines that a sandbox's disk refuses are counted, and forwarding goes on without room for its positions."""
    if os.geteuid() != 0:
        print("      left out: only root can mount a small disk")
        return
    with small_disk("256k") as disk, small_disk("4k") as positions, node({"work_dir": disk}) as n, \
            BulkServer(n.cluster.folder) as server:
        Path(positions, "fill").write_bytes(bytes(4096))
        with forwarding(n.cluster.folder, {**server.elasticsearch, "agent_work_dir": disk, "work_dir": positions}) as f:
            n.work_dir = disk
            n.run(task("filler", f"{UNTIL_GO}; seq -f %0999g 1000; exec sleep 600"))
            n.touch("filler")
            stdout = Path(n.sandbox("filler"), "stdout")
            wait_for("each line to be written or counted", lambda: 1000 == stdout.read_text().count("\n") +
                     f.metric("dropped_lines_total", reason="disk_full"), step=0.1)
            written = stdout.read_text().count("\n")
            assert 0 < written < 1000, "the disk took only some"
            wait_for("those that the disk took", lambda: len(server.documents) >= written)
            wait_for("the failure to save", lambda: f.metric("position_errors_total"), step=0.1)
            Path(positions, "fill").unlink()
            wait_for("a position to be saved", lambda: any(map(os.path.getsize, glob.glob(f"{positions}/*/*"))))


def test_retention_and_compression() -> None:
    with node({**ROTATION, "paddock.outputRetention": "1secs"}) as n:
        n.run(task("writer", f"seq 20000; {UNTIL_GO}; echo last"))
        folder = Path(n.sandbox("writer"))
        names = [f"stdout.{number}.gz" for number in (5, 4, 3, 2)] + ["stdout.1", "stdout"]
        wait_for("all lines", lambda: n.read("writer").endswith("20000\n"))
        wait_for("the rotated files to expire", lambda: sorted(os.listdir(folder)) == ["stderr", "stdout"])
        assert (folder / "stdout").read_text().split()[0] != "1", "the running task keeps its newest lines"
        n.touch("writer")
        n.framework.wait_state("writer", "TASK_FINISHED")
        wait_for("the ended task's output to expire", lambda: os.listdir(folder) == ["go"])
    with node(ROTATION) as n:
        n.run(task("writer", "seq 20000; exec sleep 600"))
        folder = Path(n.sandbox("writer"))
        wait_for("the compression", lambda: set(os.listdir(folder)) == {"stderr", *names})
        parts = [(folder / name).read_bytes() for name in names]
        text = b"".join([*map(gzip.decompress, parts[:-2]), *parts[-2:]])
        assert text.decode().split() == numbers(1, 20000), "the files, as gzip reads them"
        done = subprocess.run([f"{BUILD}/paddock-agent", "--master=" + n.cluster.zk, f"--work_dir={folder}/unused",
                               "--paddock.outputCompress", "--paddock.outputSize=0"], capture_output=True, text=True,
                              timeout=60)
        expect_in("compression without rotation", "needs --paddock.outputSize", done.stderr)


def test_pages_of_a_compressed_file_grow() -> None:
    """Each page of a search decompresses its file from the start, so a large file must take few pages."""
    with node({**ROTATION, "paddock.outputSize": "8MB", "paddock.outputFiles": 3}) as n:
        n.run(app_task("writer", "/writer", "seq -f %0999g 17000; exec sleep 600"))
        wait_for("the compression", lambda: Path(n.sandbox("writer"), "stdout.2.gz").exists() and
                 not Path(n.sandbox("writer"), "stdout.2").exists())
        container = web.request("GET", n.agent.url + "/output/tasks?app=/writer").json()["tasks"][0]["container"]
        url = f"{n.agent.url}/output/lines?stream=stdout&container={container}"
        pages = [web.request("GET", url).json()]
        while int(pages[-1]["lines"][-1]["line"]) < 8000:
            pages.append(web.request("GET", f"{url}&from={pages[-1]['next']}").json())
        assert [int(line["line"]) for page in pages for line in page["lines"]][:8000] == list(range(1, 8001)), "lines"
        assert max(len(page["lines"]) for page in pages) > 300, "a page has grown beyond 256 KiB"


def test_daemon_files_under_logrotate() -> None:
    """The example for logrotate copies, truncates and compresses a log twice while the forwarder is away."""
    with tempfile.TemporaryDirectory() as folder, BulkServer(folder) as server:
        log, rules = Path(folder, "paddock-master.log"), Path(folder, "rules")
        rules.write_text(Path("examples/etc/logrotate.d/paddock").read_text().replace("/var/log/mesos", folder)
                         .replace("/var/log/", folder + "/absent/"))

        def write(first: int, last: int) -> None:
            with log.open("a") as f:
                f.writelines(f"2026-01-31T08:00:00.250Z warn  agent.lost number={i}\n" for i in range(first, last + 1))

        flags = {**server.elasticsearch, "files": f"{folder}/paddock-*.log"}
        write(1, 10)
        link = Path(folder, "paddock-link.log")
        link.symlink_to(log)
        with forwarding(folder, flags) as f:
            f.wait_metric("forwarded_lines_total", 10)
        expect_in("a link", f'logs.not_a_file path="{link}" note="it is a link', f.log())
        link.unlink()
        for first in 11, 21:
            write(first, first + 9)
            subprocess.run([need("/usr/sbin/logrotate", "logrotate"), "-f", "-s", f"{folder}/state", rules], check=True)
        write(31, 60)
        assert Path(f"{log}.2.gz").exists(), "compressed"
        with forwarding(folder, flags) as f:
            f.wait_metric("forwarded_lines_total", 50)
        assert server.messages() == [f"agent.lost number={i}" for i in range(1, 61)], "lines"
        assert server.documents[0] == {
            "_index": "paddock-daemon-2026.01.31", "@timestamp": "2026-01-31T08:00:00.250Z", "node": "node-7",
            "component": "paddock-master", "level": "warn", "event": "agent.lost", "fields": {},
            "message": "agent.lost number=1"}, "fields"
        assert "logs.file_gap" not in f.log(), "a gap is reported although all files are kept"
        write(61, 70)
        log.write_text("")
        write(71, 80)
        with forwarding(folder, flags) as f:
            f.wait_metric("forwarded_lines_total", 10)
        expect_in("the warning about the lines 61 to 70", "logs.file_gap", f.log())


def test_journal_of_a_machine_without_an_agent() -> None:
    """systemd's own program writes the journal's files."""
    with tempfile.TemporaryDirectory() as folder, BulkServer(folder) as server:
        os.mkdir(f"{folder}/journal")
        clock = iter(range(1769846400_000000, 1769846500_000000, 1000))

        def write(file: str, *entries: tuple[str, str]) -> None:
            export = "".join(f"__REALTIME_TIMESTAMP={now}\n__MONOTONIC_TIMESTAMP={now % 10**9}\n_BOOT_ID={'1' * 32}\n"
                             f"_SYSTEMD_UNIT={unit}\nMESSAGE={message}\n\n"
                             for (unit, message), now in zip(entries, clock))
            subprocess.run([need("/lib/systemd/systemd-journal-remote", "systemd-journal-remote"), "-o",
                            f"{folder}/journal/{file}.journal", "-"],
                           input=export.encode(), check=True, capture_output=True)

        moved = json.dumps({"ts": "2026-01-31T08:00:00.250Z", "level": "info", "component": "zk-migrate",
                            "event": "phase", "node": "b", "message": "phase node=b", "trace_id": TRACE_ID})
        flags = {**server.elasticsearch, "units": "paddock-*,zk-migrate", "journal_dir": f"{folder}/journal"}
        write("first", ("paddock-store@store.service", "plain words"), ("ssh.service", "not ours"))
        with forwarding(folder, flags) as f:
            f.wait_metric("forwarded_lines_total", 1)
            write("second", ("zk-migrate.service", moved))
            f.wait_metric("forwarded_lines_total", 2)
        write("second", ("paddock-master.service", "after the restart"))
        with forwarding(folder, flags) as f:
            f.wait_metric("forwarded_lines_total", 1)
            f.wait_metric("waiting_lines", 0)
        assert [(d["component"], d["message"]) for d in server.documents] == [
            ("paddock-store", "plain words"), ("zk-migrate", "phase node=b"), ("paddock-master", "after the restart")]
        assert [server.documents[1][key] for key in ("_index", "node", "fields", "trace_id")] == \
            ["paddock-migration-2026.01.31", "node-7", {"node": "b"}, TRACE_ID], "fields"


def test_credentials_stay_hidden() -> None:
    with tempfile.TemporaryDirectory() as folder, BulkServer(folder) as server:
        Path(folder, "some.log").write_text("a line\n")
        wrong = {"elasticsearch_login": LOGIN + "x", "splunk_token": TOKEN + "x"}
        flags = {**server.elasticsearch, **server.splunk, "files": f"{folder}/some.log", "log_level": "debug"}
        with forwarding(folder, {**flags, **wrong}) as f:
            f.wait_metric("receiver_up", 0)
            assert f.process is not None
            shown = Path(f"/proc/{f.process.pid}/cmdline").read_text() + "".join(
                web.request("GET", f.url + path).text for path in ("/v1/info", "/metrics", "/flags"))
            assert (f.metric("waiting_lines"), f.metric("dropped_lines_total")) == (2, 0), "kept for the right login"
        expect_in("the cause", "refuses the credentials", f.log())
        assert re.findall("51c7|9a4e|Basic ", shown + f.log()) == [], "secrets"
        with forwarding(folder, {**flags, "ca_file": make_certificate(folder, "stranger")[0]}) as f:
            f.wait_metric("receiver_up", 0)
        assert server.documents + server.events == [], "sent to a server that is not trusted"


def test_flags_that_cannot_work() -> None:
    with tempfile.TemporaryDirectory() as folder:
        for flags, cause in (
            (["--node=a"], "name a receiver"),
            (["--syslog=udp://127.0.0.1"], "UDP loses lines"),
            (["--syslog=https://127.0.0.1"], "tls://HOST"),
            (["--syslog=127.0.0.1:1", "--files="], "name what is forwarded"),
            (["--syslog=tcp://127.0.0.1:1", "--ca_file=ca.pem"], "--ca_file needs a receiver with tls://"),
            (["--syslog=127.0.0.1:1", f"--ca_file={folder}/absent.pem"], "absent.pem"),
            (["--elasticsearch=https://me:s3cret@127.0.0.1:1"], "--elasticsearch_login=file://"),
            (["--elasticsearch=127.0.0.1:1", "--elasticsearch_index=Logs"], "lower-case"),
            (["--elasticsearch=127.0.0.1:1", "--elasticsearch_login=s3cret"], "USER:PASSWORD"),
            (["--splunk=127.0.0.1:1"], "needs --splunk_token"),
            (["--splunk=127.0.0.1:1", "--splunk_token=Splunk s3cret"], "one word"),
        ):
            done = subprocess.run([f"{BUILD}/paddock-logs", "--flags_dir=", f"--work_dir={folder}", "--port=0",
                                   f"--files={folder}/x", *flags], capture_output=True, text=True, timeout=60)
            assert (done.returncode, cause in done.stderr, "s3cret" in done.stderr) == (1, True, False), \
                f"{flags} gives {done.stderr!r}"
