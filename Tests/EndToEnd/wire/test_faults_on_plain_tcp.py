"""Faults between programs that keep one TCP connection, and never dial again."""

from __future__ import annotations

import pytest

from cluster import Cluster, MakeCluster
from control import Control
from eventually import eventually

WRONG_USAGE, TIME_RAN_OUT = 2, 5
#: node-2 dials node-1 once, and sends lines as soon as the file `talk` exists.
PEER = """
import contextlib, os, socket, time
port = int(os.environ["PORT"])
server = socket.create_server(("127.0.0.1", port))
if os.environ["NODE_ID"] == "node-2":
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port - 1)) as link:
        while not time.sleep(0.1):
            if os.path.exists("../talk"): link.sendall(b'{"type": "COPY"}\\n')
links = []
while True: links.append(server.accept()[0])
"""
ROLES = """
mesh: {start: in turn}
roles:
  peer: {nodes: 2, command: [python3, peer.py]}
  dashboard: {command: [sleep, "600"], health: {check: none}}
"""


@pytest.fixture
def peers(own_program: MakeCluster) -> Cluster:
    cluster = own_program(ROLES, {"peer.py": PEER})
    cluster.do("up")
    return cluster


def let_talk(cluster: Cluster) -> None:
    (cluster.directory / "talk").touch()
    eventually(lambda: "COPY" in cluster.do("messages"), "the nodes talk")


def test_a_fault_that_cannot_affect_the_traffic_is_refused(peers: Cluster) -> None:
    let_talk(peers)
    for option in "--message-loss", "--duplicate", "--reorder":
        refused = peers.run("link", "all", "all", option, "30%")
        assert refused.returncode == WRONG_USAGE and "use --packet-loss" in refused.stderr
    assert peers.status()["mesh"]["faults"]["links"] == []
    peers.do("link", 1, 2, "--packet-loss", "30%", "--drop", "COPY")


def test_a_fault_that_was_set_before_any_traffic_is_reported_and_hinders_no_other(peers: Cluster) -> None:
    peers.do("link", 1, 2, "--message-loss", "1%")
    let_talk(peers)
    assert "one of your faults does not fit the traffic" in peers.do("status")
    peers.do("partition", 3)


@pytest.mark.parametrize("commands", [["partition 1 2", "heal"], ["link 1 2 --down", "heal"], ["stop 1", "start 1"]])
def test_peers_that_stay_apart_are_no_mesh_beside_another_role(peers: Cluster, commands: list[str]) -> None:
    for command in commands:
        peers.do(*command.split())
    peers.do("wait", "--node", 1, "--state", "ready")
    waited = peers.run("wait", "--timeout", "1s")
    assert waited.returncode == TIME_RAN_OUT and "the mesh is split" in waited.stderr
    peers.do("restart", 2)
    peers.do("wait")


@pytest.mark.parametrize(
    ("command", "outcome"), [("stop 1", "refused"), ("partition 1 2", "cut"), ("partition 1 2 --silent", "unanswered")]
)
def test_a_failed_dial_is_recorded(peers: Cluster, command: str, outcome: str) -> None:
    def latest() -> list[tuple[str, str, str]]:
        with Control(peers.directory) as control:
            dials = control.ask("GET", "/v1/failed-dials")[1]["dials"]
        return [(dial["from"], dial["to"], dial["outcome"]) for dial in dials[-1:]]

    peers.do(*command.split())
    peers.do("kill", 2)
    eventually(lambda: latest() == [("node-2", "node-1", outcome)], "the attempt is listed")
