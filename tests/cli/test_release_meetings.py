"""A release begins with a directory's files, and meets other commands while it runs."""
import os
import socket
import subprocess
from typing import Any, Iterator

import pytest
from lab.basics import wait_for
from lab.compose_projects import CLUSTER_OPTIONS, IDLE, Site, private_host
from lab.containers import Host
from lab.fixtures import Factory
from lab.secure import password_of

pytestmark = [pytest.mark.release, pytest.mark.needs("root", "docker-registry")]
NAME = "notes.example.com"
AFTER_MIGRATION = {"migrate": {"condition": "service_completed_successfully"}}
DATA = {"type": "bind", "source": "./data", "target": "/data", "x-paddock": {"size": "16m"}}


@pytest.fixture
def host() -> Iterator[Host]:
    with private_host() as started:
        yield started


@pytest.fixture
def site(host: Host, local_cluster: Factory) -> Site:
    site = Site(host, local_cluster(options=CLUSTER_OPTIONS, flags={"agent.1": host.agent_flags("mesos")}))
    (site.folder() / "data/out").mkdir(parents=True)
    (site.folder() / "data/out/row").write_text("local\n")
    return site


def volumes(site: Site) -> Any:
    return site.scheduler("/v2/volumes")["persistent"]


def imported(site: Site, *options: str) -> None:
    done = site.attempt("--import-files", *options)
    assert done.returncode == 0, done.stdout + done.stderr


def start_endless_migration(site: Site) -> "subprocess.Popen[str]":
    site.write(db=site.service(IDLE, volumes=["rows:/d"]), migrate=site.service(IDLE, depends_on=["db"]),
               web=site.service(depends_on=AFTER_MIGRATION))
    command = site.start(*site.arguments())
    wait_for("the migration", lambda: any(job["activeRuns"] for job in site.jobs("?embed=activeRuns")), seconds=90)
    return command


def test_an_operators_migration_and_readers_find_the_imported_files(site: Site) -> None:
    site.cluster.add_user("alice", "operator:/shop")
    site.write(migrate=site.service("echo migrated >>/data/out/row", volumes=[DATA]),
               web=site.service(volumes=[DATA], depends_on=AFTER_MIGRATION),
               reader=site.service(IDLE, volumes=["./data/out:/in:ro", "./data/later:/later:ro"]))
    imported(site, f"--login=alice:{password_of('alice')}")
    site.inside("/shop/web", "echo served >>/data/out/row; mkdir -p /data/later; echo new >/data/later/row")
    assert site.inside("/shop/reader", "cat /later/row") == "new"
    assert site.inside("/shop/reader", "cat /in/row").split() == ["local", "migrated", "served"]
    imported(site)
    assert site.inside("/shop/web", "wc -l </data/out/row") == "3"


def test_each_replica_gets_the_files_with_their_owner(site: Site) -> None:
    for path in "data", "data/out", "data/out/row":
        os.chown(site.folder() / path, 1234, 1234)
    site.write(db=site.service("echo own >>/data/out/row && " + IDLE, user="1234", scale=2,
                               volumes=[{**DATA, "x-paddock": {"size": "16m", "shared": False}}]))
    imported(site)
    tasks = site.cluster.running_tasks("/shop/db")
    assert [site.paddock("exec", task["id"], "--", "cat", "/data/out/row") for task in tasks] == ["local\nown\n"] * 2


def test_an_import_that_fails_changes_nothing(site: Site) -> None:
    site.write(db=site.service(IDLE, volumes=[DATA]))
    with socket.socket(socket.AF_UNIX) as leftover:
        leftover.bind(str(site.folder() / "data/db.sock"))
    done = site.attempt("--import-files")
    assert done.returncode == 1 and "db.sock" in done.stderr
    wait_for("the unfilled volume to go", lambda: not volumes(site))
    assert site.scheduler("/v2/apps")["apps"] == []
    (site.folder() / "data/db.sock").unlink()
    imported(site)
    assert site.inside("/shop/db", "cat /data/out/row") == "local"


def test_imported_files_outlast_a_release_that_goes_back(site: Site) -> None:
    site.write(db=site.service("false", volumes=[DATA]))
    assert site.attempt("--import-files").returncode == 1
    site.apply(db=site.service(IDLE, volumes=[DATA]))
    assert site.inside("/shop/db", "cat /data/out/row") == "local"


def test_a_group_is_removed_during_its_migration(site: Site) -> None:
    with start_endless_migration(site) as command:
        site.inside("/shop/db", "echo kept >/d/row")
        site.paddock("app", "rm", "--group", "/shop")
        said = command.communicate()[0]
    assert command.returncode == 1 and site.jobs() == [], said
    site.apply(db=site.service(IDLE, volumes=["rows:/d"]))
    assert site.inside("/shop/db", "cat /d/row") == "kept"


def test_a_forced_release_replaces_one_whose_migration_hangs(site: Site) -> None:
    with start_endless_migration(site) as command:
        site.write(db=site.service(IDLE, volumes=["rows:/d"]), migrate=site.service("true", depends_on=["db"]),
                   web=site.service(depends_on=AFTER_MIGRATION))
        done = site.attempt("--force")
        assert done.returncode == 0, done.stderr
        assert "cancelled" in command.communicate()[0]


def test_a_host_name_passes_to_a_renamed_service(site: Site) -> None:
    site.apply(web=site.service(x={"host": NAME}))
    site.apply(front=site.service(x={"host": NAME}))
    assert site.visit(NAME) == 200
    site.paddock("app", "rollback", "--group", "/shop", "--min-uptime=1s")
    assert site.visit(NAME) == 200 and site.cluster.running_tasks("/shop/web")


def test_a_volume_that_passes_to_a_renamed_service_is_not_offered_for_removal(site: Site) -> None:
    site.apply(db=site.service(volumes=["rows:/rows"]))
    said = site.apply(store=site.service(volumes=["rows:/rows"]))
    assert "takes over the volumes" in said and "volume rm" not in said
    assert "volume rm" in site.apply(web=site.service())


def test_a_rollback_brings_back_a_removed_shared_volume(site: Site) -> None:
    site.apply(a=site.service(IDLE, volumes=["media:/m"]), b=site.service(IDLE, volumes=["media:/m"]))
    site.inside("/shop/a", "echo kept >/m/row")
    assert "keeps its data" in site.apply(c=site.service(IDLE))
    assert [volume["state"] for volume in volumes(site)] == ["kept"]
    site.paddock("app", "rollback", "--group", "/shop", "--min-uptime=1s")
    assert site.inside("/shop/b", "cat /m/row") == "kept"


def test_a_secret_changes_back_to_a_value_that_it_had(site: Site) -> None:
    site.apply(web=site.service("cp /run/secrets/word /word; " + IDLE, secrets=["word"]))
    for word in "second word", "first word", "second word":
        (site.folder() / "word").write_text(word)
        site.apply()
        assert site.inside("/shop/web", "cat /word") == site.paddock("secret", "get", "shop/word").strip() == word


@pytest.mark.needs("restic")
def test_a_restore_replaces_a_release_whose_migration_hangs(site: Site) -> None:
    site.apply(db=site.service(IDLE, volumes=["rows:/d"]))
    site.inside("/shop/db", "echo saved >/d/row")
    site.back_up()
    site.inside("/shop/db", "echo later >/d/row")
    with start_endless_migration(site) as command:
        site.paddock(*site.backups("restore", "--only=/shop", "--yes"))
        assert "cancelled" in command.communicate()[0]
    wait_for("the restore to be deployed", lambda: not site.scheduler("/v2/deployments"), seconds=90)
    assert site.inside("/shop/db", "cat /d/row") == "saved"
    assert site.jobs() == []
