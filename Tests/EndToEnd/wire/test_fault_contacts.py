"""What the answers about faults and traps say of the traffic that these have met."""

from __future__ import annotations

import json

import pytest

from control import Control
from hosts import Hosts, running

LINK = {"from": "node-1", "to": "node-2"}


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    with running(tmp_path_factory.mktemp("contacts"), 3) as hosts:
        yield hosts


@pytest.fixture
def hosts(three):
    return three.reset()


def put(hosts: Hosts, faults: dict) -> dict:
    with Control(hosts.cluster.directory) as control:
        status, answer = control.ask("PUT", "/v1/faults", json.dumps(faults))
    assert status == 200, answer
    return answer


def met(hosts: Hosts) -> list[str]:
    """Heals, and returns what the faults have met."""
    return [f"{one['from']} {one['to']} {one['effect']}" for one in put(hosts, {}).get("met", [])]


def connect(hosts: Hosts) -> None:
    """Gives node-1 the connection `out` to node-2, which has it as `incoming`."""
    one, two, _ = hosts
    port = two("listener = socket.create_server(('127.0.0.1', 0)); listener.getsockname()[1]")
    one(f"out = socket.create_connection(('127.0.0.1', {port}), TIMEOUT)")
    two("incoming = listener.accept()[0]; listener.close()")


@pytest.fixture
def connected(hosts):
    connect(hosts)
    yield hosts
    put(hosts, {"partition": [["node-1"], ["node-2"]]})


def test_faults_without_traffic_meet_nothing(hosts):
    one, two, three = hosts
    put(hosts, {"down": [["node-1", "node-3"]], "links": [LINK | {"delay_seconds": 1, "loss": 1}]})
    two.send(one, "back")
    two.send(three, "aside")
    assert "met" not in put(hosts, {})


@pytest.mark.parametrize(
    ("faults", "effects"),
    [
        ({"partition": [["node-1"], ["node-2"]]}, ["cut"]),
        ({"links": [LINK | {"loss": 1}]}, ["loss"]),
        ({"links": [LINK | {"loss": 1e-9}]}, []),
        ({"links": [LINK | {"delay_seconds": 0.001, "duplicate": 1, "reorder": 1}]}, ["delay", "duplicate", "reorder"]),
    ],
)
def test_datagrams_meet_faults(hosts, faults, effects):
    one, two, _ = hosts
    put(hosts, faults)
    one.send(two, "a", "b")
    assert met(hosts) == [f"node-1 node-2 {effect}" for effect in effects]
    assert met(hosts) == []


@pytest.mark.parametrize("kind", ["down", "down_silent"])
def test_a_dial_meets_a_cut(hosts, kind):
    one, two, _ = hosts
    put(hosts, {kind: [["node-1", "node-2"]]})
    two(f"s = socket.socket(); s.setblocking(False); s.connect_ex({one.address}); s.close()")
    assert met(hosts) == ["node-2 node-1 cut"]


def test_an_open_connection_meets_a_cut_and_the_answer_can_be_sent_back(connected):
    put(connected, {"partition": [["node-1"], ["node-2"]]})
    answer = put(connected, {})
    assert answer["met"] == [LINK | {"effect": "cut"}]
    assert "met" not in put(connected, answer)


def test_a_stream_meets_a_delay(connected):
    one, two, _ = connected
    put(connected, {"links": [LINK | {"delay_seconds": 0.001}, {"from": "node-2", "to": "node-1", "loss": 1}]})
    one("out.sendall(b'ping\\n')")
    two("incoming.recv(9)")
    assert met(connected) == ["node-1 node-2 delay"]


def test_a_reset_forgets_what_was_met(new_cluster):
    hosts = Hosts(new_cluster(), 3)
    connect(hosts)
    with Control(hosts.cluster.directory) as control:
        assert control.ask("POST", "/v1/reset")[0] == 200
    assert met(hosts) == []


@pytest.mark.parametrize(
    ("code", "name"),
    [
        ("out.sendall(bytes([0, 255, 1, 254] * 3))", "message of 12 bytes (00 ff 01 fe 00 ff 01 fe …)"),
        ("out.sendall(b'put 5\\n')", 'message of 5 bytes ("put 5")'),
        ("inbox.sendto(bytes([0, 27]), to)", "datagram of 2 bytes (00 1b)"),
        ("inbox.sendto(b'a\\tb', to)", 'datagram of 3 bytes ("a\\tb")'),
    ],
)
def test_a_held_message_without_a_type_has_a_name(connected, code, name):
    one, two, _ = connected
    with Control(connected.cluster.directory) as trap:
        trap.request("POST", "/v1/traps/t")
        connected.synced_status()
        one(f"to = {two.address}; {code}")
        held = json.load(trap.getresponse())
        trap.ask("DELETE", "/v1/traps/t")
    assert held == LINK | {"type": "", "name": name}
