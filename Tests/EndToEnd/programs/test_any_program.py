"""What the supervisor says of a program that knows nothing of transactions: bytes, memory, listeners and messages."""

from __future__ import annotations

import json
import os
import select
import signal
import sys

import pytest

import glomers
from control import Control
from eventually import eventually
from hosts import LINKLESS, PROGRAM, Hosts, Node, only_loopback


@pytest.fixture(scope="module", autouse=True)
def network():
    with only_loopback():
        yield


@pytest.fixture
def hosts(cluster):
    return Hosts(cluster, 2, LINKLESS + "hosts: separate\n")


def flow(cluster, sender=1, receiver=2):
    """Returns the bytes that one node has sent to another, and those that the other has received from it."""
    nodes = {node["number"]: {link["peer"]: link for link in node["traffic"]} for node in cluster.status()["nodes"]}
    return nodes[sender].get(f"node-{receiver}", {}).get("bytes_sent", 0), nodes[receiver].get(f"node-{sender}", {}).get("bytes_received", 0)


@pytest.mark.guards_data
def test_every_byte_of_a_stream_counts_and_outlives_the_daemon(hosts):
    one, two = hosts
    two("server = socket.create_server((HOST, 7100))")
    one(f"out = socket.create_connection(({two.host!r}, 7100)); in_background(out.sendall, os.urandom(20_000_001))")
    two("peer = server.accept()[0]; peer.makefile('rb').read(20_000_001); peer.sendall(b'thanks')")
    assert one("len(out.recv(6, socket.MSG_WAITALL))") == 6
    hosts.kill_daemon()
    hosts.up()
    assert (flow(hosts.cluster), flow(hosts.cluster, 2, 1)) == ((20_000_001, 20_000_001), (6, 6))
    with Control(hosts.cluster.directory) as control:
        node = control.ask("GET", "/v1/nodes/node-2")[1]
        control.request("GET", "/metrics")
        metrics = control.getresponse().read().decode().splitlines()
    assert (node["bytes_sent"], node["bytes_received"]) == (6, 20_000_001)
    assert 'supervisor_node_received_bytes_total{node="node-1"} 6' in metrics
    assert 'supervisor_link_sent_bytes_total{node="node-1",peer="node-2"} 20000001' in metrics
    hosts.do("remove 2")
    hosts.do("add")
    assert flow(hosts.cluster) == (20_000_001, 0)


@pytest.mark.guards_data
def test_a_datagram_is_received_as_often_as_it_arrives(hosts):
    one, two = hosts
    one.send(two, "1")
    two.take()
    one(f"inbox.sendto(b'to nobody.', ({two.host!r}, 7101))")
    assert flow(hosts.cluster) == (11, 1)
    hosts.do("link 1 2 --loss 100%")
    one.send(two, "x" * 100)
    assert flow(hosts.cluster) == (111, 1)
    hosts.do("heal")
    hosts.do("link 1 2 --duplicate 100% --delay 60s")
    one.send(two, "x" * 1000)
    assert flow(hosts.cluster) == (1111, 1)
    hosts.do("heal")
    two.take(2)
    assert flow(hosts.cluster) == (1111, 2001)


def test_a_wire_that_hangs_leaves_the_status_its_last_counts(hosts):
    one, two = hosts
    one.send(two, "hello")
    assert flow(hosts.cluster) == (5, 5)
    wire = hosts.cluster.wire_process()
    os.kill(wire, signal.SIGSTOP)
    try:
        assert flow(hosts.cluster) == (5, 5)
    finally:
        os.kill(wire, signal.SIGCONT)


def test_pipes_count_the_bodies_between_nodes(new_cluster, tmp_path):
    program = glomers.program(tmp_path, glomers.GREETED + 'send("n1", {"type": "hi"}); reply()')
    cluster = new_cluster(f"template: none\nmaelstrom: echo\nworker: {json.dumps({'command': [sys.executable, str(program)]})}\n")
    size = len('{"type": "hi"}')
    cluster.do("up", 2)
    cluster.do("send", "--node", 1)
    cluster.do("stop", 2)
    cluster.do("send", "--node", 1)
    assert flow(cluster) == (2 * size, size)


@pytest.mark.parametrize("config", ["", "overrides: {node-2: {websocket: false}}\n"])
def test_built_in_nodes_count_for_themselves(new_cluster, config):
    cluster = new_cluster(config)
    assert json.loads(cluster.do("up", 2, "--json"))["nodes"][0]["traffic"] is None, "`up` does not wait for counts"
    cluster.do("send", "--node", 1, json.dumps({"text": "x" * 50_000}))
    cluster.wait_until_converged()
    assert min(flow(cluster)) > 50_000
    cluster.do("link", 1, 2, "--drop", "TRANSACTION")
    cluster.do("send", "--node", 1, json.dumps({"text": "y" * 50_000}))
    cluster.do("partition", 1)
    sent, received = flow(cluster)
    assert sent - 45_000 > received > 50_000


def test_without_a_wire_the_bytes_are_unknown_and_the_listeners_are_not(cluster):
    hosts = Hosts(cluster, 1, LINKLESS + "wire: off\n")
    hosts.nodes[0]("serve(HOST, 7102)")
    assert [cluster.node(1)[name] for name in ("bytes_sent", "bytes_received", "traffic")] == [None] * 3
    assert f"{cluster.port(1)}/tcp+udp 7102/tcp" in hosts.do("status --ports")


def test_every_listener_is_shown_also_one_whose_port_is_dialled_from(hosts):
    one, two = hosts
    one(f"""
        for port in range(7110, 7115): serve(HOST, port)
        server = socket.create_server(("::", 7115), family=socket.AF_INET6, dualstack_ipv6=True, reuse_port=True)
        dials = [socket.socket(), socket.socket()]
        for dial in dials:
            dial.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            dial.bind((HOST, 7115))
        dial.connect({two.address})
    """)
    assert " ".join(f"{port}/tcp" for port in range(7110, 7116)) in hosts.do("status --ports")
    assert 7115 in [socket["port"] for socket in hosts.cluster.node(1)["listens"]]


@pytest.mark.parametrize("launcher", [["env", "-i"], ["setsid", "--fork"]], ids=["child of a thread", "detached"])
def test_memory_and_processor_time_are_those_of_all_processes(cluster, launcher):
    (node,) = Hosts(cluster, 1)
    before = cluster.node(1)["cpu_seconds"]
    work = "import time\nheld = b'x' * 80_000_000\nwhile time.process_time() < 0.3: pass\ntime.sleep(600)"
    node(f"import subprocess; in_background(subprocess.run, {[*launcher, sys.executable, '-c', work]})")
    eventually(lambda: cluster.node(1)["memory_bytes"] > 80_000_000, "the memory counts")
    eventually(lambda: cluster.node(1)["cpu_seconds"] > before + 0.29, "the time counts")


def test_nothing_is_said_of_pools(hosts):
    said = [hosts.do(words) for words in ("up", "add", "wait", "status")]
    status = hosts.cluster.status()
    hosts.kill_daemon()
    said.append(hosts.cluster.run("status").stdout)
    assert "node-1" in said[-1]
    assert not [text for text in said for word in ("pool", "transaction", "converged") if word in text.lower()]
    assert (status["has_pools"], status["takes_submissions"], status["nodes"][0]["transactions"]) == (False, False, None)


def test_the_empty_pool_of_the_default_template_is_not_shown_for_another_protocol(new_cluster):
    cluster = new_cluster(LINKLESS + f"worker: {json.dumps({'command': PROGRAM, 'env': {'NAME': 'x', 'HOST': 'localhost'}})}\n")
    assert "TRANSACTIONS" in cluster.do("up", 2)
    one, two = (Node(cluster, status) for status in cluster.status()["nodes"])
    one.send(two, "ping")
    assert "TRANSACTIONS" not in cluster.do("status")
    (cluster.folder(1) / "transactions.json").write_text('[{"a": 1}]')
    eventually(lambda: "TRANSACTIONS" in cluster.do("status"), "a pool that is used is shown")


def test_text_within_bytes_is_shown_and_can_be_searched(hosts):
    one, two = hosts
    query = b"d1:ad2:id20:" + bytes(range(200, 220)) + b"e1:q9:find_node1:y1:qe"
    one(f"inbox.sendto({query}, {two.address}); inbox.sendto(bytes(range(128, 255)), {two.address})")
    assert [message.get("readable") for message in hosts.messages()] == ["d1:ad2:id20:·e1:q9:find_node1:y1:qe", None]
    assert [message["hex"] for message in hosts.messages("--grep", "find_node")] == [query[:16].hex()]
    assert "9:find_node" in hosts.do("messages")
    two("server = socket.create_server((HOST, 7104))")
    request = b"POST /raft HTTP/1.1\r\nHost: x\r\nContent-Length: 50\r\n\r\n" + bytes(range(200, 240)) + b"\x09heartbeat"
    one(f"out = socket.create_connection(({two.host!r}, 7104)); out.sendall({request})")
    two("server.accept()[0].recv(1)")
    assert "POST /raft ·heartbeat" in hosts.do("messages")


def test_a_type_in_another_member_is_named_filtered_dropped_and_trapped(hosts):
    one, two = hosts
    vote, ping = '{"term": 1, "msg_type": "Vote"}', '{"msg_type": "Ping"}'
    one.send(two, vote)
    hosts.do("link 1 2 --drop vote")
    one.send(two, vote, ping)
    assert two.texts(2) == [vote, ping]
    two("server = socket.create_server((HOST, 7103))")
    one(f"out = socket.create_connection(({two.host!r}, 7103)); out.sendall(b'{vote}\\n{ping}\\n')")
    assert two("server.accept()[0].makefile().readline().strip()") == ping
    assert [message.get("lost", False) for message in hosts.messages("--type", "Vote")] == [False, True, True]
    with Control(hosts.cluster.directory) as control:
        control.request("POST", "/v1/traps/mine?type=Ping")
        eventually(lambda: one.send(two, ping) or select.select([control.sock], [], [], 0)[0], "the trap springs")
        assert json.load(control.getresponse())["type"] == "Ping"
