"""Regions and uplinks, by the programs' own clocks. A busy machine only adds time, so the tests assert lower bounds."""

from __future__ import annotations

import os
import signal
import socket
import time

import pytest

from control import Control
from eventually import eventually
from hosts import LINKLESS, running

NETWORK = "network: {regions: [frankfurt, virginia]}\noverrides: {node-3: {uplink: 200KB/s}}\n"
ONE_WAY = 0.0475


@pytest.fixture(scope="module", params=["shared", "separate"])
def three(request, tmp_path_factory):
    with running(tmp_path_factory.mktemp("distance"), 3, f"hosts: {request.param}\n{LINKLESS}{NETWORK}") as hosts:
        yield hosts


@pytest.fixture
def hosts(three):
    return three.reset()


def connect(dialler, accepter, name="c"):
    """Gives both nodes their end of a new connection under this name."""
    port = accepter(f"listener = socket.create_server(({accepter.host!r}, 0)); listener.getsockname()[1]")
    dialler(f"{name} = socket.create_connection({(accepter.host, port)}, TIMEOUT)")
    accepter(f"{name} = listener.accept()[0]")


def test_a_datagram_takes_the_distance_and_a_fault_on_top(hosts):
    one, two, _ = hosts
    # The daemon reads a node's first datagram, and the wire process the others.
    for words, delay in [("status", 0), ("link 1 2 --delay 30ms", 0.03), ("heal", 0)]:
        hosts.do(words)
        began = time.monotonic()
        one.send(two, words)
        assert two.texts() == [words]
        assert time.monotonic() - began >= ONE_WAY + delay
        [message] = [message for message in hosts.messages() if message["text"] == words]
        assert (message["latency_seconds"], message.get("delay_seconds", 0)) == pytest.approx((ONE_WAY + delay, delay))
    assert "between frankfurt and virginia takes 95 ms" in hosts.do("link 1 2")


def test_a_greeting_follows_the_handshake(hosts):
    one, two, _ = hosts
    began = time.monotonic()
    assert one.ask(*two.address).startswith("node-2")
    assert time.monotonic() - began >= 4 * ONE_WAY


@pytest.mark.parametrize("resets, end", [(0, ""), (1, "ECONNRESET")])
def test_the_end_of_a_connection_travels_too(hosts, resets, end):
    one, two, _ = hosts
    connect(one, two)
    began = time.monotonic()
    one(f"c.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', {resets}, 0)); c.close()")
    assert two("error_of(lambda: c.recv(1).decode())") == end
    assert time.monotonic() - began >= ONE_WAY


@pytest.mark.guards_data
def test_streams_and_datagrams_share_the_uplink(hosts):
    one, two, three = hosts
    connect(three, one)
    one("c.shutdown(socket.SHUT_WR)")
    began = time.monotonic()
    three(f"c.sendall(bytes(50_000)); c.close(); [inbox.sendto(bytes(1000), {two.address}) for _ in range(50)]")
    assert one("len(c.makefile('rb').read())") == 50_000
    two.take(50)
    assert time.monotonic() - began >= 0.5


def test_a_heartbeat_passes_a_stream_that_is_held_back(hosts):
    one, two, three = hosts
    connect(three, one)
    assert three("c.settimeout(0.3); error_of(lambda: c.sendall(bytes(50_000_000)))") == "TimeoutError"
    three.send(two, "alive")
    assert two.texts() == ["alive"]
    hosts.do("link 1 3 --down")


def test_a_full_uplink_drops_datagrams_and_says_so(hosts):
    one, _, three = hosts
    three(f"for _ in range(40): inbox.sendto(bytes(50_000), {one.address})")
    lost = [message for message in hosts.messages() if message.get("reason") == "the queue of node-3's uplink was full"]
    assert f"node-3 has sent faster than its uplink, which has dropped {len(lost)} datagrams" in hosts.synced_status()["notes"]
    one(f"len(take(inbox, {40 - len(lost)}))")


def test_waiting_to_be_read_counts_as_lateness(hosts):
    one, two, _ = hosts
    connect(one, two)
    one("c.send(b'a')")
    two("c.recv(1)")
    before, wire = hosts.synced_status()["lateness"], hosts.cluster.wire_process()
    os.kill(wire, signal.SIGSTOP)
    try:
        one("c.send(b'b')")
        assert two("c.settimeout(0.4); error_of(lambda: c.recv(1))") == "TimeoutError"
    finally:
        os.kill(wire, signal.SIGCONT)
    eventually(lambda: hosts.synced_status()["lateness"]["late_seconds"] >= before["late_seconds"] + 0.25, "the stall counts")


def test_built_in_nodes_and_later_ones_have_a_distance(new_cluster):
    cluster = new_cluster("network: {regions: [frankfurt, frankfurt, virginia]}\n")
    cluster.do("up", 2)
    cluster.do("add")
    cluster.do("send", '{"far": true}')
    cluster.wait_until_converged()
    assert f'"latency_seconds":{ONE_WAY}' in cluster.do("messages", "-n", "all", "--json")
    assert "outside the cluster" not in cluster.do("bench", "broadcast", "--in-place", "--seconds", 1)


@pytest.mark.parametrize("words", ["kill 2 --power", "remove 2"])
def test_a_machine_that_is_gone_stops_sending(tmp_path, words):
    with running(tmp_path, 2, LINKLESS + "power_cuts: true\nnetwork: {uplink: 1KB/s}\n") as hosts:
        one, two = hosts
        connect(two, one)
        two("c.sendall(bytes(50_000))")
        hosts.do(words)
        assert one("error_of(c.makefile('rb').read)") == "ECONNRESET"


@pytest.mark.parametrize("timeout", [None, 10], ids=["blocking", "nonblocking"])
@pytest.mark.parametrize("listens", [True, False])
def test_a_dial_and_its_refusal_take_a_round_trip(hosts, listens, timeout):
    one, two, _ = hosts
    port = two(f"listener = socket.create_server(({two.host!r}, 0)); listener.getsockname()[1]")
    if not listens:
        two("listener.close()")
    hosts.do("link 1 2 --delay 100ms --one-way")
    began = time.monotonic()
    result = one(f"error_of(lambda: socket.create_connection({(two.host, port)}, {timeout}).getpeername())")
    assert result == ([two.host, port] if listens else "ECONNREFUSED")
    assert time.monotonic() - began >= 2 * ONE_WAY + 0.1


@pytest.mark.parametrize("fault", ["--delay 1m", "--packet-loss 100%"])
def test_healing_hastens_a_handshake_and_a_full_window(hosts, fault):
    one, two, _ = hosts
    connect(one, two)
    hosts.do(f"link 1 2 {fault}")
    one(f"c.sendall(bytes(50_000)); c.close(); late = socket.socket(); late.setblocking(False); late.connect_ex({two.address})")
    assert one("late.settimeout(0.3); error_of(lambda: late.send(b'early'))") == "TimeoutError"
    hosts.do("heal")
    assert two("len(c.makefile('rb').read())") == 50_000
    assert one("late.settimeout(TIMEOUT); late.recv(6).decode()") == "node-2"


def test_a_delay_that_has_met_only_a_handshake_has_had_an_effect(hosts):
    one, two, _ = hosts
    hosts.do("link 2 1 --delay 1m --one-way")
    assert one(f"error_of(lambda: socket.create_connection({two.address}, 0.2))") == "TimeoutError"
    with Control(hosts.cluster.directory) as control:
        assert control.ask("DELETE", "/v1/faults")[1]["met"] == [{"from": "node-2", "to": "node-1", "effect": "delay"}]


@pytest.mark.guards_data
def test_a_megabyte_takes_seven_flights(hosts):
    one, two, _ = hosts
    connect(one, two)
    began = time.monotonic()
    one("in_background(c.sendall, bytes(range(250)) * 4_000)")
    assert two("c.makefile('rb').read(1_000_000) == bytes(range(250)) * 4_000")
    assert time.monotonic() - began >= 13 * ONE_WAY


@pytest.mark.parametrize("network, words", [("{uplink: 8kbit/s}", "status"), ("{}", "link 1 2 --rate 8kbit/s")])
def test_both_ends_of_a_slow_line_block_early(tmp_path, network, words):
    with running(tmp_path, 2, f"{LINKLESS}network: {network}\n") as hosts:
        connect(*hosts)
        hosts.do(words)
        for node in hosts:
            assert node("c.settimeout(0.5); error_of(lambda: c.sendall(bytes(400_000)))") == "TimeoutError"
        hosts.do("heal")
        assert bool(node("c.getsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT)")) == ("uplink" in network)


@pytest.mark.guards_data
def test_senders_share_a_downlink(tmp_path):
    with running(tmp_path, 3, LINKLESS + "overrides: {node-1: {downlink: 0.8Mbit/s}}\n") as hosts:
        one, two, three = hosts
        connect(two, one, "a")
        connect(three, one, "b")
        began = time.monotonic()
        two("a.sendall(bytes(40_000)); a.close()")
        three("b.sendall(bytes(40_000)); b.close()")
        assert one("[len(link.makefile('rb').read()) for link in (a, b)]") == [40_000, 40_000]
        assert time.monotonic() - began >= 0.8
        two(f"for _ in range(40): inbox.sendto(bytes(50_000), {one.address})")
        lost = [message for message in hosts.messages() if message.get("reason") == "the queue of node-1's downlink was full"]
        assert f"node-1 was sent too much for its downlink, which has dropped {len(lost)} datagrams" in hosts.synced_status()["notes"]


@pytest.mark.parametrize("kind", ["SOCK_STREAM", "SOCK_DGRAM"])
def test_a_server_outside_is_named_while_that_matters(tmp_path, kind):
    with running(tmp_path, 2) as hosts, socket.socket(type=getattr(socket, kind)) as server:
        server.bind(("127.0.0.1", 0))
        if kind == "SOCK_STREAM":
            server.listen()
        hosts.nodes[0](f"c = socket.socket(type=socket.{kind}); c.connect({server.getsockname()}); c.send(b'hello')")
        note = f"node-1 talked to 127.0.0.1:{server.getsockname()[1]} outside the cluster"
        for _ in range(2):
            assert hosts.synced_status()["unreached"] == []
            assert note in hosts.do("partition 1 2") and note in hosts.do("status")
            hosts.do("heal")
        assert hosts.do("events").count(note) == 1
