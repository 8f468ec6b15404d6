"""`remove` deletes no transaction that the mesh lacks."""

import json
import os
import signal
import subprocess

import pytest

from control import Control
from eventually import eventually
from growing import assert_each_once, fill, orders, steady_writes, type_advice
from processes import kill_and_wait

pytestmark = pytest.mark.guards_data


def kept_pools(cluster):
    return list(cluster.directory.glob(".supervisor/*.removed-*"))


@pytest.fixture
def lagging(cluster):
    """node-1 has 5,000 transactions, and node-2 gets them very slowly."""
    cluster.do("up", 2)
    cluster.do("link", 1, 2, "--rate", "1kB/s")
    fill(cluster, {1: orders(5_000)})
    return cluster


@pytest.mark.parametrize("options", [[], ["--keep"]])
def test_the_heir_has_everything_when_remove_returns(lagging, options):
    assert lagging.run("remove", 1, *options).stderr.splitlines()[0] == "removed node-1"
    assert lagging.pool(2) == orders(5_000)
    assert kept_pools(lagging) == []


@pytest.mark.parametrize("rounds", [5, pytest.param(50, marks=pytest.mark.long)])
def test_every_node_is_replaced_under_steady_writes(mesh, rounds):
    members = [1, 2, 3]
    with steady_writes(mesh, [1, 2, 3, 4]) as acknowledged:
        for _ in range(rounds * 3):
            mesh.do("add")
            members += {1, 2, 3, 4} - set(members)
            mesh.do("remove", members.pop(0))
    mesh.wait_until_converged()
    for number in members:
        assert_each_once(mesh.pool(number), acknowledged)
    assert kept_pools(mesh) == []


@pytest.mark.parametrize(("steps", "reason"), [([], "faults cut it off"), ([["stop", 3], ["heal"]], "it was not running")])
def test_a_pool_that_cannot_be_handed_over_is_kept_until_down(mesh, steps, reason):
    own = [{"only": "node-3"}, {"type": "TRANSACTION", "data": {"looks like": "a message"}}]
    mesh.do("partition", "1,2", 3)
    fill(mesh, {3: own})
    for step in steps:
        mesh.do(*step)
    result = mesh.run("remove", 3)
    assert result.returncode == 0 and reason in result.stderr and not mesh.folder(3).exists()
    assert mesh.pool(1) == []
    mesh.do("down", "--keep")
    mesh.do("up", 2)
    assert type_advice(mesh, result.stderr).returncode == 0
    mesh.eventually_all_store(own)
    mesh.do("down")
    assert not list(mesh.directory.glob(".supervisor/*.json"))


def test_the_route_keeps_the_pool_of_the_last_node(mesh):
    mesh.do("send", '{"a":1}')
    with Control(mesh.directory) as control:
        status, answer = control.ask("DELETE", "/v1/nodes/1,2,3")
    [kept] = [pool for node in answer["nodes"] for pool in node.get("kept_pools", [])]
    assert status == 200 and kept["node"] == "node-3" and [kept["path"]] == list(map(str, kept_pools(mesh)))
    mesh.do("add")
    assert type_advice(mesh, kept["command"]).returncode == 0
    assert mesh.pool(1) == [{"a": 1}]


def test_a_pool_is_kept_if_it_differs_from_the_heirs_only_beyond_a_double(cluster):
    cluster.do("up", 2)
    cluster.do("stop", "all")
    for number, text in enumerate(["0.1", "0.10000000000000000001"], 1):
        (cluster.folder(number) / "transactions.json").write_text(f'[{{"x":{text}}}]')
    cluster.do("start", "all")
    assert "0.10000000000000000001, and an almost identical transaction is already stored" in cluster.run("remove", 2).stderr
    assert [json.loads(file.read_text(), parse_float=str) for file in kept_pools(cluster)] == [[{"x": "0.10000000000000000001"}]]


def test_pool_files_that_the_node_had_set_aside_are_kept(mesh):
    for suffix, pool in {"edited-1": [{"a": 1}], "edited-2": [], "rescued-3": [{"b": 2}]}.items():
        (mesh.folder(3) / f"transactions.json.{suffix}").write_text(json.dumps(pool))
    advice = [line for line in mesh.run("remove", 3).stderr.splitlines() if "supervisor send" in line]
    assert [type_advice(mesh, line).returncode for line in advice] == [0, 0]
    mesh.eventually_all_store([{"a": 1}, {"b": 2}])


def test_nothing_is_kept_of_a_stopped_node_with_the_same_file(mesh):
    mesh.do("send")
    mesh.wait_until_converged()
    mesh.do("stop", 3)
    assert mesh.run("remove", 3).stderr == "removed node-3\nTo undo: supervisor undelete\n"


@pytest.mark.parametrize("victim", ["heir", "daemon"])
def test_a_kill_during_the_handover_leaves_the_pool(lagging, victim):
    heir, daemon = lagging.node(2)["pid"], lagging.status()["supervisor"]["pid"]
    os.kill(heir, signal.SIGSTOP)
    with subprocess.Popen(lagging.command("remove", 1), stderr=subprocess.DEVNULL):
        eventually(lambda: not lagging.folder(1).exists(), "the handover has begun")
        if victim == "daemon":
            kill_and_wait(daemon)
        kill_and_wait(heir)
    lagging.do("up", 1)
    assert type_advice(lagging, lagging.do("status")).returncode == 0
    assert lagging.pool(2) == orders(5_000)


def test_send_reads_a_pool_in_any_layout_up_to_its_damage(mesh):
    result = mesh.run("send", "-", stdin=json.dumps(orders(3), indent=2)[:-1])
    assert result.returncode == 6 and "no closing ']'" in result.stderr
    mesh.eventually_all_store(orders(3))


def test_the_mesh_is_not_converged_during_a_handover(lagging):
    heir = lagging.node(2)["pid"]
    os.kill(heir, signal.SIGSTOP)
    with subprocess.Popen(lagging.command("remove", 1), stderr=subprocess.DEVNULL), Control(lagging.directory) as control:
        try:
            eventually(lambda: not lagging.folder(1).exists(), "the handover has begun")
            status = control.status()
        finally:
            os.kill(heir, signal.SIGCONT)
        lagging.wait_until_converged()
        assert lagging.pool(2) == orders(5_000)
    assert status["mesh"]["converged"] is False
    assert "node-1 is removed, and is still handing over its 5000 transactions to node-2" in status["notes"]


def test_another_node_takes_the_place_of_a_killed_heir(cluster):
    cluster.do("up", 3)
    for other in (2, 3):
        cluster.do("link", 1, other, "--rate", "1kB/s")
    fill(cluster, {1: orders(5_000)})
    heirs = cluster.pids()[1:]
    for pid in heirs:
        os.kill(pid, signal.SIGSTOP)
    with subprocess.Popen(cluster.command("remove", 1), stderr=subprocess.DEVNULL) as removal:
        eventually(lambda: not cluster.folder(1).exists(), "the handover has begun")
        kill_and_wait(heirs[0])
        os.kill(heirs[1], signal.SIGCONT)
    assert removal.returncode == 0 and kept_pools(cluster) == []
    cluster.eventually_all_store(orders(5_000))


@pytest.mark.parametrize("obstacle", ["port", "configuration"])
def test_a_refused_up_leaves_a_kept_pool(mesh, new_cluster, obstacle):
    mesh.do("send", '{"text":"precious"}')
    mesh.do("remove", "all")
    mesh.do("down", "--keep")
    if obstacle == "port":
        new_cluster(name="other", base_port=mesh.base_port).do("up", 3)
    else:
        (mesh.directory / "cluster.yaml").write_text(f"base_port: {mesh.base_port}\nworker: {{command: [no-such-program]}}\n")
    assert mesh.run("up", 3).returncode != 0
    assert [json.loads(file.read_text()) for file in kept_pools(mesh)] == [[{"text": "precious"}]]
