"""Regions and uplinks, by the programs' own clocks. A busy machine only adds time, so the tests assert lower bounds."""

from __future__ import annotations

import os
import signal
import time

import pytest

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


@pytest.mark.parametrize("words", ["kill 2 --power", "remove 2"])
def test_a_machine_that_is_gone_stops_sending(tmp_path, words):
    with running(tmp_path, 2, LINKLESS + "power_cuts: true\nnetwork: {uplink: 1KB/s}\n") as hosts:
        one, two = hosts
        connect(two, one)
        two("c.sendall(bytes(500_000))")
        hosts.do(words)
        assert one("error_of(c.makefile('rb').read)") == "ECONNRESET"
