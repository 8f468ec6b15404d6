"""Roles of the user's own beside the built-in nodes are clients of the mesh, unless they take part in its gossip."""

import itertools
import json
import shutil
import sys

import pytest

from eventually import eventually
from peers import NAIVE_NODE, NODE_ENVIRONMENT

PEERS = "  peer: {nodes: 3, command: [node-worker]}\n"
SITE = '  site: {command: "python3 -m http.server --bind 127.0.0.1 {{port}}"}\n'
WORKERS = "  worker: {nodes: 2, command: 'env > env.new; mv env.new env; exec sleep 1000', health: {check: none}}\n"
SUBSCRIBER = """
import os
from websockets.sync.client import connect
with connect(os.environ["MESH_NODES"].split(",")[0].replace("http", "ws"), proxy=None) as node:
    node.send('{"type":"SUBSCRIBE"}')
    for message in node:
        print(message, flush=True)
"""


def variables(cluster, number):
    path = cluster.folder(number) / "env"
    eventually(path.exists, "the client has started")
    return dict(line.split("=", 1) for line in path.read_text().splitlines() if "=" in line)


@pytest.fixture
def application(new_cluster):
    cluster = new_cluster("roles:\n" + SITE + WORKERS + PEERS)
    cluster.do("up")
    return cluster


@pytest.mark.parametrize(
    ("roles", "template"),
    list(zip(itertools.permutations([PEERS, SITE, WORKERS]), itertools.cycle(["", "template: none\n"]))),
    ids=range(6),
)
def test_the_built_in_nodes_form_the_mesh_in_any_order_of_the_roles(new_cluster, roles, template):
    cluster = new_cluster(template + "roles:\n" + "".join(roles))
    said = cluster.run("up").stderr
    assert "formed a mesh of 3 nodes with 3 links" in said and "3 clients ready" in said
    cluster.do("send", '{"a":1}')
    result = cluster.run("wait", "--converged")
    assert (result.returncode, result.stderr) == (0, "")
    status = cluster.status()
    assert (status["mesh"]["links"], status["mesh"]["links_expected"], status["mesh"]["clients"]) == (3, 3, 3)
    for node in status["nodes"]:
        shown = node.get("client"), node["peers"] and len(node["peers"]), node["transactions"]
        assert shown == ((None, 2, 1) if node["role"] == "peer" else (True, None, None))


def test_a_client_gets_the_addresses_of_the_members(application):
    given = variables(application, 2)
    assert given["MESH_NODES"] == ",".join(f"http://localhost:{application.port(number)}" for number in (4, 5, 6))
    assert "CLIENT_TOKEN_FILE" not in given
    application.do("add", "peer")
    assert not any(node["out_of_date"] for node in application.status()["nodes"])


def test_a_client_and_a_test_command_get_the_token(new_cluster):
    secrets = "env: {MESH_SECRET_FILE: ../secret, CLIENT_TOKEN_FILE: ../token}"
    cluster = new_cluster("roles:\n" + WORKERS + f"  peer: {{nodes: 2, command: [node-worker], {secrets}}}\n")
    (cluster.directory / "secret").write_text("s" * 32)
    (cluster.directory / "token").write_text("t" * 32)
    script = """curl -fs --noproxy '*' -H "Authorization: Bearer $(cat "$CLIENT_TOKEN_FILE")" "${MESH_NODES%%,*}/status" """
    assert json.loads(cluster.do("run", "--", "sh", "-c", script))["node"] == "node-3"
    cluster.do("up")
    with open(variables(cluster, 1)["CLIENT_TOKEN_FILE"]) as token:
        assert token.read() == "t" * 32


def test_a_trace_leaves_out_a_client_that_subscribes(new_cluster):
    cluster = new_cluster("roles:\n" + PEERS + f"  reader: {{after: [peer], command: [{sys.executable}, ../read.py], health: {{check: none}}}}\n")
    (cluster.directory / "read.py").write_text(SUBSCRIBER)
    cluster.do("up")
    eventually(lambda: "CAUGHT_UP" in cluster.do("logs", "reader"), "the client has subscribed")
    traced = cluster.do("send", '{"a":1}', "--trace")
    assert "all 3 nodes have it" in traced and "node-4" not in traced
    assert (cluster.node(4)["client"], cluster.node(1)["peers"]) == (True, ["node-2", "node-3"])


def test_a_script_may_use_the_variables_of_a_client(new_cluster):
    cluster = new_cluster("roles:\n" + PEERS + "  site: {command: 'echo ${MESH_NODES} ${CLIENT_TOKEN_FILE}; sleep 1000'}\n")
    result = cluster.run("config")
    assert (result.returncode, result.stderr) == (0, "")


def test_send_leaves_the_clients_out(application):
    assert "is a client of the mesh" in application.run("send", "{}", "--node", "site").stderr
    application.do("stop", "peer")
    assert "no node is ready" in application.run("send", "{}").stderr


def test_wait_names_the_members_that_it_has_not_compared(application):
    application.do("stop", "site", "peer-1")
    application.do("pause", "peer-2")
    result = application.run("wait", "--converged")
    assert result.returncode == 0 and "not compared: peer-1 and peer-2" in result.stderr and "site" not in result.stderr


@pytest.mark.parametrize("command", ["exit 1", "sleep 1000"], ids=["crashes", "never-listens"])
def test_only_a_plain_wait_needs_the_clients(new_cluster, command):
    cluster = new_cluster("roles:\n" + PEERS + f"  site: {{command: '{command}'}}\n")
    assert cluster.run("up", "--timeout", "1s").returncode != 0
    cluster.do("send", '{"a":1}')
    cluster.do("wait", "--formed", "--converged")
    assert cluster.status()["mesh"]["converged"]
    assert cluster.run("wait", "--timeout", "200ms").returncode != 0


def test_a_hunt_sends_no_transactions_to_the_clients(new_cluster):
    cluster = new_cluster("roles:\n" + SITE + PEERS)
    result = cluster.run("hunt", "--faults", "kill", "--clusters", 1, "--seconds", 3)
    assert "the data in site" in result.stdout and "even without faults" not in result.stderr


def test_a_role_that_gossips_is_a_member(new_cluster):
    learners = f"  mine: {{nodes: 2, command: [node, ../index.js], env: {{NODE_PATH: {NODE_ENVIRONMENT['NODE_PATH']}}}}}\n"
    cluster = new_cluster("roles:\n" + SITE + learners + PEERS)
    shutil.copy(NAIVE_NODE, cluster.directory / "index.js")
    assert "formed a mesh of 5 nodes with 10 links" in cluster.run("up").stderr
    cluster.do("send", '{"a":1}')
    cluster.wait_until_converged()
    assert [node["transactions"] for node in cluster.status()["nodes"]] == [None, 1, 1, 1, 1, 1]


def test_a_node_that_speaks_only_http_cannot_be_added_as_private(new_cluster):
    cluster = new_cluster("overrides: {node-2: {websocket: false}}\n")
    cluster.do("up", 1)
    result = cluster.run("add", "--private")
    assert result.returncode != 0 and "node-2 cannot be private" in result.stderr
    assert not cluster.folder(2).exists()
