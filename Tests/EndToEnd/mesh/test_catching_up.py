"""A node finds the mesh, and gets what it lacks."""

import hashlib
import re
import urllib.request

import pytest

from eventually import eventually
from growing import fill, orders, type_advice

pytestmark = pytest.mark.guards_data

COUNT = 30_000


def copies_sent(cluster, number):
    with urllib.request.urlopen(f"http://localhost:{cluster.port(number)}/metrics") as answer:
        return int(re.search(r"^node_copies_sent_total (\d+)", answer.read().decode(), re.MULTILINE)[1])


@pytest.mark.parametrize(
    "config",
    ["", "overrides: {node-2: {public: false}}", "overrides: {node-2: {websocket: false}}", "mesh: {topology: partial}"],
)
def test_a_newcomer_gets_the_pool_in_the_order_of_the_file(new_cluster, config):
    cluster = new_cluster(config)
    cluster.do("up", 1)
    fill(cluster, {1: orders(COUNT)})
    cluster.do("add")
    cluster.wait_until_converged()
    assert cluster.pool(2) == orders(COUNT)


@pytest.mark.parametrize("second", [orders(COUNT * 9 // 10), orders(COUNT, 2 * COUNT)], ids=["returning", "other half"])
def test_distant_nodes_exchange_their_difference(cluster, second):
    cluster.do("up", 2)
    cluster.do("link", 1, 2, "--delay", "100ms")
    fill(cluster, {1: orders(COUNT), 2: second})
    cluster.wait_until_converged()
    cluster.eventually_all_store(orders(max(COUNT, second[-1]["order"] + 1)))


def test_a_pool_in_the_order_of_its_identities_opens_and_spreads(cluster):
    """Earlier releases caught up in that order."""
    pool = sorted(orders(200_000), key=lambda data: hashlib.sha256(b'{"order":%d}' % data["order"]).digest())
    cluster.do("up", 1)
    fill(cluster, {1: pool})
    cluster.do("add")
    cluster.wait_until_converged()
    assert cluster.pool(2) == pool
    assert copies_sent(cluster, 1) < 2 * len(pool)


def test_up_says_that_removing_built_in_nodes_loses_no_transaction(new_cluster):
    cluster = new_cluster("nodes: 2")
    cluster.do("up", 3)
    advice = "(this passes the transactions to the other nodes, and then deletes the folder of node-3): supervisor remove node-3"
    assert advice in cluster.run("up").stderr
    assert advice in cluster.run("up", 2).stderr
    cluster.do("stop", 3)
    assert "(this deletes the data in node-3)" in cluster.run("up", 2).stderr


def test_every_verb_says_how_far_a_node_has_come(cluster):
    cluster.do("up", 2)
    cluster.do("link", 1, 2, "--rate", "10kB/s")
    cluster.do("stop", 2)
    fill(cluster, {1: orders(COUNT)})
    added = cluster.run("up", 2).stderr
    assert re.search(rf"node-2 is still catching up, and has \d+ of {COUNT} transactions", added)
    assert re.search(rf"catching up: \d+ of {COUNT}", cluster.do("status"))
    assert cluster.node(2)["catching_up_to"] == COUNT
    assert re.search(rf"node-2 has \d+ of {COUNT}", cluster.run("wait", "--converged", "--timeout", "1s").stderr)
    cluster.do("send", "--node", 1)
    cluster.do("heal")
    assert type_advice(cluster, added).returncode == 0
    assert "catching" not in cluster.do("status")


@pytest.mark.parametrize(
    ("config", "steps"),
    [
        ("", "up 2; stop 1; add"),
        ("", "up 4; stop 1 3; add --private"),
        ("", "up 4; pause 1 3; add 2"),
        ("", "up 1; add --private; stop 1; add"),
        ("", "up 5; remove 1 3; down --keep; up"),
        ("mesh: {topology: partial, degree: 3}", "up 6; stop 1 3; add"),
        ("hosts: separate", "up 2; stop 1; add"),
    ],
)
def test_nodes_meet_whichever_known_peers_are_away(new_cluster, config, steps):
    cluster = new_cluster(config)
    for step in steps.split(";"):
        cluster.do(*step.split())
    cluster.do("send")
    cluster.wait_until_converged()
    assert {node["transactions"] for node in cluster.status()["nodes"] if node["state"] == "ready"} == {1}


def test_a_node_leaves_a_slow_peer_for_a_fast_one(cluster):
    cluster.do("up", 3)
    cluster.do("stop", 3)
    fill(cluster, {1: orders(COUNT), 2: orders(COUNT)})
    # The slow link alone would need more than two minutes, and at first it is the only one.
    cluster.do("link", 1, 3, "--rate", "10kB/s")
    cluster.do("link", 2, 3, "--down")
    cluster.do("start", 3)
    eventually(lambda: cluster.node(3)["transactions"], "node-3 fetches from node-1")
    cluster.do("heal", 2, 3)
    cluster.wait_until_converged()
    cluster.eventually_all_store(orders(COUNT))


def test_a_new_transaction_does_not_wait_behind_a_catch_up(cluster):
    cluster.do("up", 2)
    cluster.do("link", 1, 2, "--rate", "20kB/s")
    fill(cluster, {1: orders(COUNT)})
    eventually(lambda: cluster.node(2)["transactions"], "node-2 is catching up")
    cluster.do("send", '{"text":"fresh"}', "--node", 1)
    eventually(lambda: {"text": "fresh"} in cluster.pool(2), "the new transaction arrives")
    assert len(cluster.pool(2)) < COUNT / 2


def test_the_halves_of_a_partial_mesh_meet_without_their_known_peers(new_cluster):
    cluster = new_cluster("mesh: {topology: partial, degree: 4}")
    for step in ["up 20", "stop 1 3", "partition 1-10 11-20", "restart 2 4-20", "send --node 2", "send --node 12"]:
        cluster.do(*step.split())

    def counts():
        return {node["transactions"] for node in cluster.status()["nodes"] if node["state"] == "ready"}

    eventually(lambda: counts() == {1}, "each half has its own transaction")
    cluster.do("heal")
    cluster.wait_until_converged()
    assert counts() == {2}
