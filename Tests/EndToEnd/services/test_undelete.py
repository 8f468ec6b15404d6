"""What a command deletes goes into a bin, and `undelete` brings it back."""

import itertools
import json
import os
import shutil
import subprocess

import pytest
from control import Control
from sudden_death import killed_at_rename

pytestmark = pytest.mark.guards_data

SERVER = {"command": "sleep 600", "health": {"check": "none"}}


def entries(cluster):
    return json.loads(cluster.do("undelete", "--list", "--json"))["entries"]


def transactions(cluster):
    cluster.do("wait", "--converged")
    return [json.loads(line) for line in cluster.do("transactions").splitlines()]


def fill(cluster, nodes, word):
    cluster.do("up", nodes)
    cluster.do("send", json.dumps({"word": word}))
    cluster.do("wait", "--converged")


@pytest.fixture
def stores(project):
    project.configure(worker={}, roles={"db": SERVER | {"nodes": 2}, "web": SERVER | {"command": "sleep 700", "after": "db"}})
    project.say("up")
    project.write("node-1/rows", "mine")
    return project


def test_undelete_swaps_with_the_new_cluster_and_a_second_one_reverses_that(cluster):
    fill(cluster, 2, "old")
    assert "supervisor undelete" in cluster.run("down").stderr
    assert not cluster.folder(1).exists()
    fill(cluster, 4, "new")
    for nodes, word in (2, "old"), (4, "new"), (2, "old"):
        cluster.do("undelete")
        assert (len(cluster.status()["nodes"]), transactions(cluster)) == (nodes, [{"word": word}])
        assert [entry["command"] for entry in entries(cluster)] == ["undelete"]


def test_a_number_picks_an_entry(cluster):
    for word in "first", "second":
        fill(cluster, 1, word)
        cluster.do("down")
    assert [entry["number"] for entry in entries(cluster)] == [2, 1]
    assert [cluster.run("undelete", *words).returncode for words in (["3"], ["x"], ["1", "--list"])] == [1, 2, 2]
    assert cluster.processes() == []
    cluster.do("undelete", 1)
    assert transactions(cluster) == [{"word": "first"}]


def test_folders_without_data_make_no_entry(cluster):
    cluster.do("up", 4)
    cluster.do("remove", 3, 4)
    assert "undelete" not in cluster.run("down").stderr
    assert not (cluster.directory / ".supervisor").exists()
    assert cluster.run("undelete").returncode == 1


def test_down_with_volumes_erases_the_bin_also_without_a_cluster(stores):
    stores.say("down")
    assert stores.path(".supervisor/bin").stat().st_mode & 0o777 == 0o700
    stores.git("init")
    stores.git("check-ignore", ".supervisor/bin")
    assert stores.cluster.do("run", "--", "sh", "-c", 'find "$SUPERVISOR_CLUSTER/" -name rows') == ""
    stores.say("down", "--volumes")
    assert not stores.path(".supervisor").exists()


def test_the_nodes_of_one_remove_come_back_together_and_the_others_keep_running(stores):
    pid = stores.cluster.node(2)["pid"]
    stores.say("remove", "web", 1)
    assert [entry["nodes"] for entry in entries(stores.cluster)] == [["node-1", "node-3"]]
    stores.say("undelete")
    assert [node["state"] for node in stores.cluster.status()["nodes"]] == ["ready"] * 3
    assert (stores.path("node-1/rows").read_text(), stores.cluster.node(2)["pid"]) == ("mine", pid)


def test_a_node_that_was_forced_past_its_hook_comes_back_and_joins_again(project):
    project.configure(worker={}, keep_data=True, hooks={"removed": "false", "added": "touch added"}, roles={"db": SERVER | {"nodes": 2}})
    project.say("up")
    project.write("node-2/rows", "mine")
    project.say("remove", 2, "--force")
    project.say("undelete")
    assert project.path("node-2/rows").read_text() == "mine" and project.path("node-2/added").exists()


def test_no_hook_runs_over_the_data_that_comes_back(project):
    hooks = {"ready": "echo samples > rows"}
    project.configure(worker={}, hooks=hooks | {"setup": "echo key > node-1/key"}, roles={"db": SERVER | {"hooks": hooks}})
    project.say("up")
    for verb in ["down"], ["remove", "db"]:
        project.write("node-1/rows", "mine")
        project.write("node-1/key", "mine")
        project.say(*verb)
        project.say("undelete")
        assert (project.path("node-1/rows").read_text(), project.path("node-1/key").read_text()) == ("mine", "mine")


@pytest.mark.parametrize("call", [("POST", "/v1/reset"), ("DELETE", "/v1/nodes/1")], ids=str)
def test_the_control_api_deletes_into_the_bin(stores, call):
    with Control(stores.cluster.directory) as control:
        assert control.ask(*call)[0] == 200
        assert not stores.path("node-1/rows").exists()
        assert control.ask("POST", "/v1/undelete?entyr=1")[0] == 400
        assert control.ask("POST", "/v1/undelete?entry=all")[0] == 400
        assert "node-1" in control.ask("POST", "/v1/undelete")[1]["taken_back"]
    stores.say("wait")
    assert stores.path("node-1/rows").read_text() == "mine"


def test_a_rescued_pool_outlasts_down(cluster):
    fill(cluster, 1, "only")
    cluster.do("remove", 1)
    shutil.rmtree(cluster.directory / ".supervisor/bin")
    cluster.do("down")
    cluster.do("up", 1)
    cluster.do("undelete")
    (pool,) = cluster.directory.glob(".supervisor/node-1.removed-*")
    assert json.loads(pool.read_text()) == [{"word": "only"}]


def test_restore_can_be_undone(cluster):
    fill(cluster, 1, "later")
    (cluster.directory / ".supervisor/node-1.before-loop.json").write_text("[]\n")
    cluster.do("restore")
    assert transactions(cluster) == []
    cluster.do("undelete")
    assert transactions(cluster) == [{"word": "later"}]


@pytest.mark.parametrize("owner", ["user", "kept"])
def test_a_folder_that_down_would_leave_does_not_go_into_the_bin(stores, owner):
    stores.say("down")
    if owner == "kept":
        stores.say("up")
        stores.say("remove", 2, "--keep")
    stores.write("node-2/notes", "theirs")
    assert "Move it away" in stores.say("undelete", code=1)
    assert stores.path("node-2/notes").exists() and len(entries(stores.cluster)) == 1


def test_a_protected_node_of_another_role_gives_way_only_on_request(stores):
    stores.say("down")
    own = stores.settings["roles"]
    stores.configure(roles={"mail": SERVER | {"command": "tail -f /dev/null", "keep_data": True}} | own)
    stores.say("up")
    stores.write("node-1/letters", "mine")
    advice = stores.say("undelete", code=1).rpartition(": supervisor ")[2]
    assert stores.path("node-1/letters").exists()
    for command in advice.split("&& supervisor"):
        stores.say(*command.split())
    assert stores.path("node-1/rows").read_text() == "mine"


def test_after_a_kill_at_any_step_all_folders_are_back_or_none(project):
    project.configure(worker={}, roles={"db": SERVER | {"nodes": 3}})
    for word in "old", "new":
        project.cluster.run("down")
        project.say("up")
        for number in 1, 2, 3:
            project.write(f"node-{number}/rows", word)
    for count in itertools.count(1):
        daemon = project.cluster.status()["supervisor"]["pid"]
        with killed_at_rename(daemon, count):
            project.cluster.run("undelete")
        project.say("up")
        words = [file.read_text() for file in project.cluster.directory.glob("node-*/rows")]
        binned = [file.read_text() for file in project.cluster.directory.glob(".supervisor/bin/*/node-*/rows")]
        assert sorted([words, binned]) == [["new"] * 3, ["old"] * 3]
        assert [node["state"] for node in project.cluster.status()["nodes"]] == ["ready"] * 3
        if project.cluster.status()["supervisor"]["pid"] == daemon:
            break
    assert count > 8


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@pytest.mark.parametrize("exhaust", ["head -c 9M /dev/zero > full", "while touch full$((i += 1)); do :; done"], ids=["blocks", "inodes"])
def test_down_on_a_full_disk_loses_nothing_and_names_volumes(cluster, exhaust):
    script = f"""
        cp cluster.yaml ..; mount -t tmpfs -o size=8m,nr_inodes=200 tmpfs "$PWD"; cd "$PWD"; cp ../cluster.yaml .
        "$0" up 2 && "$0" send '{{"word":"mine"}}' && "$0" wait --converged || exit
        {exhaust}
        "$0" down || exit
        grep -rq mine . || exit
        "$0" down --volumes && ! grep -rq mine .
    """
    result = subprocess.run(["unshare", "--mount", "bash", "-c", script, cluster.command()[0]], cwd=cluster.directory, capture_output=True, text=True)
    assert result.returncode == 0 and "supervisor down --volumes" in result.stderr, result.stderr
