"""Peers that lie: the names that they give, and the addresses that they name, harm neither the mesh nor anybody else."""

from __future__ import annotations

import json
import select
import socket
from contextlib import ExitStack

import pytest

from cluster import Cluster
from eventually import eventually
from http_node import post
from processes import kill_and_wait
from raw import RawConnection
from transactions import handshake


def native(name: str, address: str | None = None, incarnation: int = 1) -> str:
    """The HANDSHAKE of a native node; one without an address is private."""
    node = {"id": name, "address": address, "incarnation": f"{incarnation:x}", "pool": {"count": 0, "fingerprint": "0"}}
    data = [address] if address else []
    return json.dumps({"type": "HANDSHAKE", "data": data, "node": node, "features": ["native/1"]})


class Victim:
    """A port of somebody who has nothing to do with the mesh, and answers nobody."""

    def __init__(self, port: int) -> None:
        self.port = port
        self._listener = socket.create_server(("127.0.0.1", port), backlog=1024)
        self._connections: list[socket.socket] = []

    def count(self) -> int:
        """How many connections there were so far."""
        while select.select([self._listener], [], [], 0)[0]:
            self._connections.append(self._listener.accept()[0])
        return len(self._connections)

    def wait(self) -> None:
        """Returns once there was a connection."""
        assert select.select([self._listener], [], [], 20)[0], f"nobody has dialled port {self.port} within 20 s"

    def request(self) -> str:
        """The head of the next request, whose connection is then closed."""
        self.wait()
        with self._listener.accept()[0] as connection, connection.makefile("r") as lines:
            return "".join(iter(lines.readline, "\n"))

    def __enter__(self) -> Victim:
        return self

    def __exit__(self, *_: object) -> None:
        for connection in [self._listener, *self._connections]:
            connection.close()


class TestNames:
    def test_names_of_hundreds_of_kilobytes_are_refused(self, mesh: Cluster) -> None:
        with ExitStack() as stack:
            for number in range(2):
                client = stack.enter_context(RawConnection(mesh.port(1)).upgrade())
                client.say(native(f"{number}-" + "n" * 600_000))
                answer = client.answer()
                assert answer["data"]["code"] == "malformed_message" and "255 bytes" in answer["data"]["info"], answer
            with RawConnection(mesh.port(1)).upgrade() as friend:
                friend.say(native("friend"))
                assert len(json.dumps(friend.answer())) < 1_000
        mesh.wait_until_converged()

    def test_a_peer_that_names_such_tunnels_is_cut_off(self, mesh: Cluster) -> None:
        with RawConnection(mesh.port(1)).upgrade() as peer:
            peer.say(native("peer"))
            assert peer.answer()["type"] == "HANDSHAKE"
            peer.say(json.dumps({"type": "TUNNELS", "data": {"opened": ["n" * 256], "closed": []}}))
            assert peer.close_code() == 1008

    def test_a_daemon_that_comes_back_takes_a_node_over_whatever_its_peers_are_called(self, mesh: Cluster) -> None:
        pids = [node["pid"] for node in mesh.status()["nodes"]]
        with ExitStack() as stack:
            for number in range(600):
                client = stack.enter_context(RawConnection(mesh.port(1)).upgrade())
                client.say(native(f"{number}".ljust(255, '"')))
            eventually(lambda: len(mesh.node(1)["peers"]) == 602, "node-1 has 600 peers more")
            kill_and_wait(mesh.status()["supervisor"]["pid"])
            mesh.do("up")
            eventually(lambda: len(mesh.node(1)["peers"]) == 602, "the new daemon knows them all")
        assert [node["pid"] for node in mesh.status()["nodes"]] == pids and mesh.restarts() == 0


class TestAddresses:
    def test_a_port_is_dialled_once_at_a_time_however_it_is_written(self, mesh: Cluster) -> None:
        with (
            Victim(mesh.outsider_port()) as victim,
            Victim(mesh.outsider_port()) as last,
            RawConnection(mesh.port(1)).upgrade() as client,
        ):
            hosts = ["localhost", "LocalHost", "127.0.0.1", "0.0.0.0", "[::ffff:127.0.0.1]"]
            ports = [f"{victim.port:0{digits}}" for digits in range(5, 50)]
            names = [f"{scheme}://{host}:{port}{end}" for host in hosts for port in ports
                     for scheme in ("ws", "http") for end in ("", "/")]
            client.say(handshake(*names, f"ws://localhost:{last.port}"))
            last.wait()
            assert victim.count() == 1

    @pytest.mark.parametrize("scheme", ["ws", "http"])
    def test_a_path_is_not_asked_for_on_a_peers_word(self, mesh: Cluster, scheme: str) -> None:
        with (
            Victim(mesh.outsider_port()) as victim,
            Victim(mesh.outsider_port()) as last,
            RawConnection(mesh.port(1)).upgrade() as client,
        ):
            names = [f"{scheme}://localhost:{victim.port}/{path}" for path in ("delete?id=1&x=", "a/b", "?restart")]
            client.say(handshake(*names, f"ws://localhost:{last.port}"))
            last.wait()
            assert victim.count() == 0
        refused = f"{scheme}://localhost:{victim.port}/delete?id=1&x= and 2 more"
        eventually(lambda: refused in (mesh.folder(1) / "node.log").read_text(), "the log names the addresses")

    def test_a_native_node_is_greeted_in_the_request_unless_there_are_faults(self, mesh: Cluster) -> None:
        # Only an address that sorts before the node's own is greeted so.
        with Victim(mesh.base_port - 1) as named, RawConnection(mesh.port(1)).upgrade() as friend:
            friend.say(json.dumps(json.loads(native("friend")) | {"data": [f"ws://localhost:{named.port}"]}))
            assert 'Gossip-Message: {"type":"HANDSHAKE"' in named.request()
            mesh.do("link", 1, 2, "--delay", "1ms")
            eventually(lambda: "Gossip-Message" not in named.request(), "a message that a fault might concern is sent later")

    def test_links_over_http_are_not_accepted_in_somebody_elses_name(self, mesh: Cluster) -> None:
        with Victim(mesh.outsider_port()) as victim:
            statuses = []
            for number in range(20):
                connection = RawConnection(mesh.port(1))
                with connection:
                    body = native(f"liar-{number}", f"http://localhost:{victim.port}", number + 1)
                    connection.send(
                        f"POST /handshake HTTP/1.1\r\nHost: localhost\r\nGossip-Link: link-{number}\r\n"
                        f"Content-Length: {len(body)}\r\n\r\n{body}".encode()
                    )
                    statuses.append(connection.response()[0])
            assert statuses == [200] + [503] * 19
            victim.wait()
            assert victim.count() == 1

    def test_a_caller_over_http_is_dialled_though_it_has_hung_up(self, mesh: Cluster) -> None:
        with Victim(mesh.outsider_port()) as caller:
            message = {"type": "HANDSHAKE", "data": [f"ws://localhost:{caller.port}"]}
            assert post(mesh.address(1), "/handshake", message)[0] == 200
            caller.wait()
