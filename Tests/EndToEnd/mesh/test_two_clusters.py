"""Two clusters on one machine become one mesh only on purpose."""

import pytest

from eventually import eventually
from http_node import post

pytestmark = pytest.mark.guards_data


@pytest.mark.parametrize(
    ("config", "steps", "number"),
    [
        ("", "up 3; stop 1", 1),
        ("", "up 3; remove 1; restart all", 1),
        ("", "up 1; add; remove 2", 2),
        ("overrides: {node-2: {websocket: false}}", "up 2; stop 1", 1),
    ],
)
def test_another_cluster_at_a_members_port_stays_apart(new_cluster, config, steps, number):
    first = new_cluster(config)
    for step in steps.split(";"):
        first.do(*step.split())
    second = new_cluster(name="second", base_port=first.port(number) - 1)
    second.do("up", 1)
    first.do("send", '{"of":"first"}')
    second.do("send", '{"of":"second"}')
    eventually(lambda: "another cluster" in "".join(second.status()["notes"]), "the first cluster has dialled")
    assert second.pool(1) == [{"of": "second"}] and second.node(1)["peers"] == []
    first.eventually_all_store([{"of": "first"}], nodes=[3 - number])


@pytest.mark.parametrize("way", ["known peer", "handshake"])
def test_clusters_can_be_joined_on_purpose(mesh, new_cluster, way):
    config = f"worker: {{env: {{KNOWN_PEERS: '{mesh.address(1)}'}}}}" if way == "known peer" else ""
    second = new_cluster(config, name="second", base_port=mesh.port(3))
    second.do("up", 1)
    if way == "handshake":
        post(mesh.address(1), "/handshake", {"type": "HANDSHAKE", "data": [second.address(1)]})
    mesh.do("send", '{"of":"first"}')
    second.do("send", '{"of":"second"}')
    for cluster in (mesh, second):
        cluster.eventually_all_store([{"of": "first"}, {"of": "second"}])
