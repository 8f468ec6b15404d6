"""What people and other programs do to transactions.json while its node runs."""

import json
import resource
import subprocess

import pytest

from cluster import SUPERVISOR
from eventually import eventually
from growing import assert_each_once, fill, orders, steady_writes, type_advice

pytestmark = pytest.mark.guards_data

#: Each command, and what the user's file holds afterwards.
CHANGES = {
    "sed -i s/helo/hello/ transactions.json": '[\n{"text":"hello"}\n]\n',
    "printf HE | dd of=transactions.json bs=1 seek=11 conv=notrunc": '[\n{"text":"HElo"}\n]\n',
    "echo [] > transactions.json": "[]\n",
    ": > transactions.json": "",
    "echo more >> transactions.json": '[\n{"text":"helo"}\n]\nmore\n',
    "rm transactions.json": None,
    "mv transactions.json elsewhere.json": None,
}


@pytest.fixture
def alone(cluster):
    """A node without peers, from which it could fetch its transaction again."""
    cluster.do("up", 1)
    fill(cluster, {1: [{"text": "helo"}]})
    return cluster


def change(cluster, command):
    subprocess.run(command, shell=True, cwd=cluster.folder(1), check=True, capture_output=True)


def edits(cluster):
    return sorted(cluster.folder(1).glob("transactions.json.edited-*"))


@pytest.mark.parametrize("command", CHANGES)
def test_the_node_keeps_its_transactions_and_the_users_file(alone, command):
    change(alone, command)
    alone.do("send", '{"text":"later"}')
    assert alone.pool(1) == [{"text": "helo"}, {"text": "later"}]
    assert [file.read_text() for file in edits(alone)] == ([] if CHANGES[command] is None else [CHANGES[command]])
    assert "node-1: transactions.json was " in alone.do("status")
    assert alone.restarts() == 0


def test_an_idle_node_notices_too(alone):
    change(alone, "rm transactions.json")
    eventually((alone.folder(1) / "transactions.json").exists, "the file is back")
    assert alone.pool(1) == [{"text": "helo"}]


def test_an_edit_before_a_restart_is_reported_until_its_file_is_gone(alone):
    change(alone, "echo [] > transactions.json")
    alone.do("restart", 1)
    [edit] = edits(alone)
    assert alone.pool(1) == [{"text": "helo"}] and edit.name in alone.node(1)["problems"][0]
    edit.unlink()
    eventually(lambda: "problems" not in alone.node(1), "the note has ended")


def test_a_pool_that_cannot_be_put_back_outlasts_its_node(alone):
    change(alone, "rm transactions.json && mkdir transactions.json")
    assert alone.run("send", '{"text":"helo"}').returncode == 1
    alone.do("stop", 1)
    change(alone, "rmdir transactions.json")
    alone.do("start", 1)
    assert type_advice(alone, alone.do("status")).returncode == 0
    assert alone.pool(1) == [{"text": "helo"}]


def test_a_change_of_the_metadata_is_no_edit(alone):
    change(alone, "touch transactions.json && chmod 600 transactions.json && ln transactions.json backup.json")
    alone.do("send")
    assert edits(alone) == [] and "problems" not in alone.node(1)


def test_a_file_that_is_emptied_again_and_again_under_load_loses_nothing(cluster):
    cluster.do("up", 1)
    with steady_writes(cluster, [1]) as acknowledged:
        for _ in range(100):
            before = len(acknowledged)
            (cluster.folder(1) / "transactions.json").write_text("[]\n")
            eventually(lambda: len(acknowledged) > before, "the node goes on")
    cluster.do("down", "--keep")
    assert_each_once(cluster.pool(1), acknowledged)


@pytest.mark.parametrize("shares", ["folder", "file"])
def test_a_second_worker_is_refused(alone, tmp_path, shares):
    change(alone, "sed -i s/helo/hello/ transactions.json")
    alone.do("send")
    (tmp_path / "transactions.json").symlink_to(alone.folder(1) / "transactions.json")
    command = [SUPERVISOR.with_name("node-worker"), alone.folder(1) if shares == "folder" else tmp_path]
    result = subprocess.run(command, env={"PORT": str(alone.outsider_port())}, capture_output=True, text=True, timeout=30)
    assert result.returncode == 11 and "another node is using" in result.stderr


def test_status_says_why_a_node_refuses_transactions(alone):
    pid = alone.node(1)["pid"]
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (1000, resource.RLIM_INFINITY))
    assert alone.run("send", json.dumps({"many": orders(200)})).returncode == 1
    eventually(lambda: "node-1: cannot store transactions" in alone.do("status"), "status says it")
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    eventually(lambda: "problems" not in alone.node(1), "the node has recovered")


def test_whole_numbers_that_differ_are_stored_on_both_sides_of_a_partition(mesh):
    mesh.do("partition", 1, "2,3")
    mesh.do("send", '{"id":1234567890123456789}', "--node", 1)
    mesh.do("send", '{"id":1234567890123456790}', "--node", 2)
    mesh.do("heal")
    mesh.wait_until_converged()
    for number in (1, 2, 3):
        assert sorted(data["id"] for data in mesh.pool(number)) == [1234567890123456789, 1234567890123456790]


def test_a_fraction_that_a_double_cannot_tell_from_a_stored_one_is_refused(alone):
    lines = ["{}", '{"x":0.1}', '{"x":0.10000000000000000001}', '{"x": 1e-1}']
    for _ in ("in one batch", "against the file"):
        result = alone.run("send", "-", stdin="\n".join(lines) + "\n")
        assert result.returncode == 6 and len(result.stdout.split()) == 3
        assert "line 3: the transaction contains the number 0.10000000000000000001, and an almost identical transaction is already stored with the number 0.1" in result.stderr
    assert alone.pool(1)[1:] == [{}, {"x": 0.1}]


def test_status_says_that_a_rewrite_has_left_such_a_number_out(alone):
    alone.do("stop", 1)
    (alone.folder(1) / "transactions.json").write_text('[{"x":0.1},{"x":0.10000000000000000001}]')
    alone.do("start", 1)
    assert "left out 1 " in alone.node(1)["problems"][0]
