"""Programs that cannot listen read over the WebSocket that they have opened: with SUBSCRIBE, or as peers without an address."""

import json

import pytest

from feeds import PortRoutes, id_of
from growing import fill, orders
from peers import Listener, dial
from transactions import handshake, message

pytestmark = pytest.mark.guards_data


def subscribe(client, **data):
    client.send(json.dumps({"type": "SUBSCRIBE", "data": data}))


def receive(client, count=1):
    """Leaves out the notice that the client has caught up."""
    received = []
    while len(received) < count:
        if (parsed := json.loads(client.recv(20)))["type"] != "CAUGHT_UP":
            received.append(parsed)
    return received


def next_transaction(client):
    while (received := receive(client)[0])["type"] != "TRANSACTION":
        pass
    return received


class TestSubscribers:
    def test_they_get_the_feed_as_messages(self, mesh):
        fill(mesh, {1: orders(3_000)})
        with dial(mesh.address(1)) as client:
            subscribe(client)
            assert receive(client, 3_000) == [{"type": "TRANSACTION"} | entry for entry in PortRoutes(mesh, 1).feed()]
            mesh.do("send", '{"new":1}', "--node", 3)
            assert receive(client)[0]["data"] == {"new": 1}

    def test_they_resume_at_a_cursor(self, mesh):
        fill(mesh, {1: orders(3)})
        with dial(mesh.address(1)) as client:
            subscribe(client)
            cursor = receive(client)[0]["cursor"]
        with dial(mesh.address(1)) as client:
            subscribe(client, since=cursor)
            assert [received["data"] for received in receive(client, 2)] == orders(1, 3)

    def test_they_can_submit_and_get_their_own_transactions(self, mesh):
        with dial(mesh.address(1)) as client:
            client.send(message({"before": 1}))
            subscribe(client, since="now")
            client.send(message({"after": 1}))
            received = sorted(receive(client, 3), key=lambda answer: answer["type"])
        assert [answer["type"] for answer in received] == ["SUCCESS", "SUCCESS", "TRANSACTION"]
        assert (received[2]["id"], received[2]["data"]) == (id_of({"after": 1}), {"after": 1})

    @pytest.mark.parametrize(("since", "code"), [("nonsense", "unknown_cursor"), (7, "malformed_message")])
    def test_they_can_try_again_after_an_error(self, mesh, since, code):
        mesh.do("send", '{"a":1}', "--node", 1)
        with dial(mesh.address(1)) as client:
            subscribe(client, since=since)
            [error] = receive(client)
            assert (error["type"], error["data"]["code"]) == ("ERROR", code)
            subscribe(client)
            assert receive(client)[0]["data"] == {"a": 1}


class TestPeersWithoutAnAddress:
    @pytest.mark.parametrize("named", [[], ["ws://localhost:{}"], ["ws://127.0.0.1:{}/"]])
    def test_they_take_part_over_their_own_connection(self, mesh, named):
        with dial(mesh.address(1)) as peer:
            peer.send(handshake(*(address.format(mesh.port(1)) for address in named)))
            peer.send(message({"from": "the peer"}))
            mesh.eventually_all_store([{"from": "the peer"}])
            mesh.do("send", '{"from":"the mesh"}', "--node", 3)
            # Its own transaction has not come back, and the message has no field that a naive peer might not expect.
            assert next_transaction(peer) == {"type": "TRANSACTION", "data": {"from": "the mesh"}}

    def test_a_slow_one_misses_nothing(self, mesh):
        padded = [{"order": number, "padding": "x" * 2_000} for number in range(8_000)]
        with dial(mesh.address(1)) as peer:
            peer.send(handshake())
            peer.send(message({"is": "linked"}))
            mesh.eventually_all_store([{"is": "linked"}])
            mesh.do("send", "-", "--node", 1, stdin="\n".join(map(json.dumps, padded)))
            assert [next_transaction(peer)["data"] for _ in padded] == padded

    def test_a_peer_that_listens_gets_nothing_over_its_own_connection(self, mesh):
        with Listener(mesh.outsider_port()) as listener, dial(mesh.address(1)) as peer:
            peer.send(handshake(listener.address))
            assert listener.receive()["type"] == "HANDSHAKE"
            mesh.do("send", '{"a":1}', "--node", 1)
            while listener.receive()["type"] != "TRANSACTION":
                pass
            # The answer to the ping follows everything that the node has sent so far.
            assert peer.ping().wait(20)
            with pytest.raises(TimeoutError):
                peer.recv(0)
