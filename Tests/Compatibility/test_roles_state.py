"""An upgrade keeps the roles, protected folders, jobs, template lists and cursors of a stored cluster."""

import json

import pytest

import state_folder
from control import Control

pytestmark = pytest.mark.guards_data

POOL = [{"read": True}, {"read": False}]


@pytest.fixture(autouse=True, params=sorted(state_folder.STATES.glob("*/roles")), ids=lambda folder: folder.parent.name)
def unpacked(request, cluster):
    state_folder.unpack(request.param, cluster)


def up_with_working_job(cluster):
    (cluster.directory / "allowed").touch()
    cluster.do("up")
    assert runs(cluster) == ["done"]
    cluster.do("start", "pending")


def runs(cluster):
    return (cluster.directory / "runs").read_text().split()


def test_the_nodes_keep_their_roles_and_transactions(cluster):
    up_with_working_job(cluster)
    assert [node["label"] for node in cluster.status()["nodes"]] == ["db-1", "db-2", "web", "done", "pending"]
    cluster.eventually_all_store(POOL, nodes=[1, 2, 3])


def test_the_pending_job_runs_when_it_is_named(cluster):
    assert runs(cluster) == ["done"]
    up_with_working_job(cluster)
    assert runs(cluster) == ["done", "pending"]
    for command in "up --update", "down", "up":
        cluster.do(*command.split())
    assert runs(cluster) == ["done", "pending"]


def test_down_keeps_the_protected_folders_and_the_pending_job(cluster):
    cluster.do("down")
    assert not cluster.folder(3).exists()
    cluster.eventually_all_store(POOL, nodes=[1, 2])
    up_with_working_job(cluster)
    assert runs(cluster) == ["done", "pending"]


def test_an_update_follows_the_template_list(cluster):
    up_with_working_job(cluster)
    (cluster.directory / "src/settings").write_text("edited\n")
    cluster.do("up", "--update")
    assert (cluster.folder(1) / "settings").read_text() == "edited\n"
    assert not (cluster.folder(1) / "notes.md").exists()
    assert (cluster.folder(1) / "shared/library.py").samefile(cluster.directory / "shared/library.py")
    cluster.eventually_all_store(POOL, nodes=[1, 2, 3])


def test_a_reader_continues_at_its_cursor(cluster):
    up_with_working_job(cluster)
    cursor = (cluster.directory / "cursor").read_text().strip()
    with Control(cluster.directory) as control:
        control.request("GET", f"/v1/feed?since={cursor}")
        answer = control.getresponse()
        lines = answer.read().splitlines()
    assert answer.status == 200, lines
    assert [json.loads(line)["data"] for line in lines] == POOL[1:]
