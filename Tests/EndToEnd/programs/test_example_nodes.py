"""The example clusters: each forms a mesh, shares transactions, recovers from a crash, and leaves nothing behind."""

from __future__ import annotations

import json
import socket
from collections.abc import Callable

import pytest

from cluster import REPOSITORY, Cluster
from eventually import eventually
from examples import ENVIRONMENT, copy_example, require
from peers import dial
from transactions import message, transaction


@pytest.fixture(params=["node-js", "python", "go"])
def example(
    request: pytest.FixtureRequest, new_cluster: Callable[..., Cluster], monkeypatch: pytest.MonkeyPatch
) -> Cluster:
    for name, value in ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    cluster = copy_example(request.param, new_cluster)
    cluster.do("up", 5)
    return cluster


def submit(cluster: Cluster, number: int) -> dict:
    """Sends a transaction to a node as a client of its own protocol would, and returns it."""
    data = transaction()
    with dial(cluster.address(number)) as connection:
        connection.send(message(data))
    return data


@pytest.mark.guards_data
def test_every_node_gets_every_transaction_also_after_a_crash(example: Cluster) -> None:
    assert example.status()["mesh"]["links"] == 10
    sent = [submit(example, number) for number in (1, 2, 5)]
    example.eventually_all_store(sent)
    example.do("stop", 3)
    sent.append(submit(example, 4))
    example.eventually_all_store(sent, nodes=[1, 2, 4, 5])
    example.do("start", 3)
    example.eventually_all_store(sent)
    example.do("restart", "all")
    example.do("wait", "--formed", "--timeout", "20s")
    example.eventually_all_store(sent)
    assert example.restarts() == 0, example.logs()


def test_nonsense_harms_no_node(example: Cluster) -> None:
    with socket.create_connection(("localhost", example.port(1)), timeout=10) as connection:
        connection.sendall(b"nonsense\r\n\r\n")
    for text in ("not JSON", "[]", "null", json.dumps({"type": "HANDSHAKE", "data": 5})):
        with dial(example.address(1)) as connection:
            connection.send(text)
    sent = [submit(example, 1)]
    example.eventually_all_store(sent)
    assert example.restarts() == 0, example.logs()


@pytest.mark.guards_data
def test_down_leaves_the_example_as_it_was(example: Cluster) -> None:
    before = {"cluster.yaml", "hunt.yaml", "node.js", "node.py", "node.go", "websocket.go", "go.mod", "gossip", "package.json", ".supervisor"}
    example.do("down")
    eventually(lambda: {path.name for path in example.directory.iterdir()} <= before, "only the example is left")


def test_an_early_dial_gets_no_warning(new_cluster: Callable[..., Cluster], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NODE_PATH", ENVIRONMENT["NODE_PATH"])
    require("node")
    cluster = new_cluster("template: node-1\nworker: {command: [node, index.js]}")
    late = f"if (process.env.PORT == {cluster.port(3)}) require('child_process').execSync('sleep 1');\n"
    files = {
        "index.js": late + (REPOSITORY / "Examples/node-js/node.js").read_text(),
        "known-peers.json": json.dumps([cluster.address(1), cluster.address(3)]),
        "transactions.json": "[]",
    }
    cluster.folder(1).mkdir()
    for name, text in files.items():
        (cluster.folder(1) / name).write_text(text)
    assert [line.split()[0] for line in cluster.run("up", 3).stderr.splitlines()] == ["running", "formed"]
    assert "the supervisor delayed the connection" in cluster.do("events")
