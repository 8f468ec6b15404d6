"""Commands that work in a copy understand a number of nodes as `up N` does."""

import json
from collections import Counter

import pytest

from cluster import SUPERVISOR
from hunted import AGAIN, BROKEN, WRONG_FILE

GATEWAY = "roles: {gateway: {}, peer: {nodes: 2}}\n"
SEED = "roles: {node1: {}, node: {nodes: 2}}\n"
TWO_GROUPS = "roles: {left: {nodes: 2}, right: {nodes: 2}}\n"
MAX_HUNTED_NODES = 50
STATUS = ["--", SUPERVISOR, "status", "--json"]


def roles_in(status):
    return [node["role"] for node in json.loads(status)["nodes"]]


@pytest.mark.parametrize(
    ("config", "sizes"),
    [(GATEWAY, {"gateway": 1, "peer": 4}), ("roles: {peer: {nodes: 2}, gateway: {}}\n", {"gateway": 1, "peer": 4}), (SEED, {"node1": 1, "node": 3})],
    ids=["gateway first", "gateway last", "seed"],
)
def test_run_starts_the_same_nodes_as_up(new_cluster, config, sizes):
    cluster = new_cluster(config)
    in_copy = roles_in(cluster.do("run", 4, *STATUS))
    cluster.do("up", 4)
    assert in_copy == roles_in(cluster.do("status", "--json"))
    assert Counter(in_copy) == sizes


def test_the_size_of_the_whole_cluster_changes_no_role(new_cluster):
    result = new_cluster(GATEWAY).run("run", 3, *STATUS)
    assert roles_in(result.stdout) == ["gateway", "peer", "peer"]
    assert "the role peer stays at 2 nodes" in result.stderr


def test_one_number_is_refused_for_two_roles_with_several_nodes(new_cluster):
    result = new_cluster(TWO_GROUPS).run("run", 5, "--", "true")
    assert result.returncode == WRONG_FILE and "the roles left and right have 4" in result.stderr


def add_gateway(store):
    store.write("cluster.yaml", (store.folder / "cluster.yaml").read_text() + GATEWAY)


def test_a_hunt_gives_its_number_to_the_growing_role(store):
    add_gateway(store)
    refused = store.run("hunt", "--nodes", MAX_HUNTED_NODES, code=WRONG_FILE)
    assert f"at most {MAX_HUNTED_NODES} nodes, but this cluster would have {MAX_HUNTED_NODES + 1}" in refused.stderr
    report = store.report("hunt", "--nodes", 4, "--seed", 2, "--seconds", 1, "--faults", "pause", "--clusters", 2)
    assert report["verdict"] == "not_broken"


def test_a_story_counts_the_nodes_of_all_roles(store):
    store.runs("loses")
    store.promises(settle="1s")
    add_gateway(store)
    store.story("0ms write v10 at node-5 and wait", nodes=5)
    store.run(*AGAIN, code=BROKEN)
    page = (store.folder / "hunt/1.html").read_text()
    assert '"peer-4"' in page and '"peer-5"' not in page
