"""A seed node that listens on another port than the rest: `overrides.node-N.port`."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest
import yaml

from cluster import Cluster
from hosts import only_loopback

MakeCluster = Callable[..., Cluster]

SEED = "overrides: {node-1: {port: 8468}}\n"
SERVERS = """
worker:
  command: [server, "{{port}}", "{{port + 1}}", "{{port.http}}", "{{list.all}}"]
  ports: [http]
lists:
  all: {each: "{{host}}:{{port}}", join: ","}
"""


@pytest.fixture(autouse=True)
def network() -> Iterator[None]:
    """Frees the fixed port."""
    with only_loopback():
        yield


@pytest.mark.parametrize("config", ["wire: all\n", "hosts: separate\nworker: {port: 8469}\n"])
def test_the_others_find_the_seed_and_faults_reach_it(new_cluster: MakeCluster, config: str) -> None:
    cluster = new_cluster(SEED + config + "mesh: {known_peers: [1]}")
    cluster.do("up")
    assert [socket["port"] for socket in cluster.node(1)["listens"]][:1] == [8468]
    assert cluster.node(1)["peers"] == ["node-2", "node-3"]
    cluster.do("partition", 1)
    assert cluster.node(1)["peers"] == []


@pytest.mark.parametrize("config", ["", "wire: off", "hosts: separate"])
def test_copies_run_beside_the_cluster(new_cluster: MakeCluster, config: str) -> None:
    cluster = new_cluster(SEED + config)
    cluster.do("up")
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text("nodes 3\n0ms write v1 at node-1\n")
    cluster.do("hunt", "again", "--times", 2, "--clusters", 2)
    assert cluster.pool(1) == []


def test_a_kept_node_moves_to_its_new_port(cluster: Cluster) -> None:
    cluster.do("up", 1)
    cluster.do("down", "--keep")
    with (cluster.directory / "cluster.yaml").open("a") as file:
        file.write("\n" + SEED)
    cluster.do("up", 2)
    assert cluster.node(1)["port"] == 8468 and cluster.node(2)["peers"] == ["node-1"]


def test_no_added_node_gets_the_same_port(new_cluster: MakeCluster) -> None:
    cluster = new_cluster("overrides: {node-1: {port: 4004}}", base_port=4000)
    assert "overrides.node-1.port is 4004, but node-4 needs that port too" in cluster.run("up", 4).stderr


def test_a_deleted_role_that_still_has_the_port_is_named(new_cluster: MakeCluster) -> None:
    cluster = new_cluster("")
    file, port = cluster.directory / "cluster.yaml", cluster.base_port + 9
    start = file.read_text() + "template: none\nhealth: {check: none}\nroles:\n"
    file.write_text(start + f"  old: {{command: [sleep, '600'], port: {port}}}\n")
    cluster.do("up")
    file.write_text(start + f"  new: {{command: [sleep, '601'], port: {port}}}\n")
    said = cluster.run("up", "--update").stderr
    assert "still taken by the node of the role `old`" in said and "supervisor remove old --keep" in said
    cluster.do("remove", "old", "--keep")
    cluster.do("up", "--update")
    assert [(node["role"], node["port"]) for node in cluster.status()["nodes"]] == [("new", port)]


@pytest.mark.parametrize("hosts", ["shared", "separate"])
def test_exports_keep_the_port(new_cluster: MakeCluster, hosts: str) -> None:
    cluster = new_cluster(f"nodes: 2\nhosts: {hosts}\n" + SEED + SERVERS, base_port=4000)
    seed = yaml.safe_load(cluster.do("export", "compose", "--image", "server:1"))["services"]["node-1"]
    assert seed["entrypoint"] == ["server", "8468", "8469", "5001", "node-1:8468,node-2:4002"]
    assert seed["environment"]["PORT"] == "8468"
    manifest = cluster.do("export", "kubernetes", "--image", "server:1", "--volumes", "none")
    members = "node-1.mesh:8468,node-b-2.mesh:4000" if hosts == "shared" else "node-1:8468,node-2:4000"
    for part in "containerPort: 8468", "containerPort: 4000", "targetPort: mesh", members:
        assert part in manifest
