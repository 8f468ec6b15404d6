"""What the verbs make of nodes that other nodes cannot dial."""

import json
import socket
import sys
from urllib.request import ProxyHandler, build_opener

import pytest

from eventually import eventually
from examples import ENVIRONMENT, copy_example
from hosts import LINKLESS
from transactions import transaction

WORLD = """hosts: separate
nodes: 6
network: {regions: world, uplink: 1MB/s}
overrides:
  node-1: {nat: symmetric}
  node-4: {public: false}
  node-6: {nat: port-restricted, region: sydney, uplink: 100KB/s}
"""


@pytest.mark.parametrize("topology", ["full", "partial"])
def test_built_in_nodes_form_and_serve_clients_behind_a_nat(new_cluster, topology):
    cluster = new_cluster(f"{WORLD}mesh: {{topology: {topology}}}")
    table = cluster.do("up").splitlines()
    node = cluster.node(6)
    assert {"sydney", "100KB/s", "port-restricted", node["gateway"]} <= set(table[6].split())
    if topology == "full":
        assert cluster.status()["mesh"]["links_expected"] == 12
    cluster.do("rebind", 6)
    client, url = build_opener(ProxyHandler({})), f"http://{node['host']}:{node['port']}"
    with client.open(f"{url}/status") as answer:
        assert json.load(answer)["address"] is None, "peers would dial it in vain"
    sent = transaction()
    client.open(f"{url}/broadcast", json.dumps({"type": "TRANSACTION", "data": sent}).encode()).close()
    cluster.wait_until_converged()
    assert cluster.pool(1) == cluster.pool(4) == [sent]
    report = json.loads(cluster.do("bench", "broadcast", "--seconds", 1, "--json"))
    assert report["rate"] == 5, "the usual rate would fill the uplinks"
    assert report["spread"]["timeout_seconds"] > 5, "a slow value is not a lost one"
    if topology == "full":
        assert report["watched"] == report["nodes"]
        assert "no message count is available from node-4" in cluster.do("bench", "broadcast", "--seconds", 1)
    assert ("node-4" in report["watched"]) != ("leave out node-4" in str(report["spread"]["warnings"]))
    assert "not behind a NAT" in cluster.run("rebind", 4).stderr


def test_verbs_without_the_network_say_so(new_cluster):
    cluster = new_cluster(WORLD)
    for target in "compose", "kubernetes --volumes none", "systemd --hosts a,b,c,d,e,f":
        assert "regions, uplink and nat: not exported" in cluster.run("export", *target.split()).stderr
    assert "leaves out" in cluster.run("simulate", "--nodes", 2).stderr
    assert "ignores the simulated network" in cluster.run("check", "--only", 1).stderr


@pytest.mark.parametrize("setting", ["public: false", "nat: full-cone"])
def test_somebody_has_to_take_dials(new_cluster, setting):
    config = f"hosts: separate\noverrides: {{node-1: {{{setting}}}, node-2: {{public: false}}}}\n"
    cluster = new_cluster(config)
    result = cluster.run("up", 2)
    assert result.returncode == 4 and f"delete `{setting}` from overrides.node-1" in result.stderr
    assert [path.name for path in cluster.directory.iterdir()] == ["cluster.yaml"]
    cluster.do("up", 1)
    cluster.down()
    new_cluster(config + LINKLESS + "health: {check: none}\nworker: {command: [sleep, '600']}").do("up", 2)


def test_a_private_program_needs_its_port_and_takes_transactions(new_cluster, monkeypatch):
    monkeypatch.setenv("PATH", ENVIRONMENT["PATH"])
    cluster = copy_example("python", new_cluster)
    cluster.do("up", 2)
    with socket.create_server(("127.0.0.1", cluster.port(3))):
        assert "is taken" in cluster.run("add", "--private").stderr
    cluster.do("add", "--private")
    sent = transaction()
    cluster.do("send", "--node", 3, json.dumps(sent))
    eventually(lambda: cluster.pool(1) == [sent], "node-3 has passed it on")


@pytest.mark.parametrize("name", ["node-js", "python", "go"])
def test_the_examples_reach_nodes_that_they_cannot_dial(new_cluster, monkeypatch, name):
    for variable, value in ENVIRONMENT.items():
        monkeypatch.setenv(variable, value)
    cluster = copy_example(name, new_cluster)
    with (cluster.directory / "cluster.yaml").open("a") as config:
        config.write("\nhosts: separate\nmesh: {known_peers: [1]}\n")
        config.write("overrides: {node-2: {nat: symmetric}, node-4: {public: false}}\n")
    assert "of 5 possible links" in cluster.run("up", 4).stderr
    assert "of 5 possible links" in cluster.do("events")
    sent = transaction()
    cluster.do("stop", 4)
    cluster.do("send", "--node", 3, json.dumps(sent))
    cluster.do("start", 4)
    cluster.eventually_all_store([sent])
    assert len(json.loads(cluster.do("bench", "broadcast", "--in-place", "--seconds", 1, "--rate", 5, "--json"))["watched"]) == 4


def private(new_cluster, program):
    command = json.dumps([sys.executable, "-Sc", f"import os, select, socket\n{program}\nselect.select([], [], [])"])
    return new_cluster(f"nodes: 1\nworker: {{command: {command}}}\noverrides: {{node-1: {{public: false}}}}")


def test_a_private_program_is_checked_once_it_has_listened(new_cluster):
    cluster = private(new_cluster, "with socket.create_server(('127.0.0.1', int(os.getenv('PORT')))) as s:\n while not s.accept()[0].recv(1): pass")
    cluster.do("run", "--", "bash", "-c", "echo > /dev/tcp/${SUPERVISOR_NODES/://}")
    cluster.do("up")
    with socket.create_connection(("127.0.0.1", cluster.port(1))) as client:
        client.send(b".")
    eventually(lambda: cluster.node(1)["state"] == "unready", "the check misses the listener")


def test_a_private_program_need_not_listen(new_cluster):
    cluster = private(new_cluster, "")
    cluster.do("up")
    assert "node-1 is private" in cluster.run("send", "--node", 1, "{}").stderr
