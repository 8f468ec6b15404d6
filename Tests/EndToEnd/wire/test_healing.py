"""`status` shows every kind of fault, and `heal` ends it."""

from __future__ import annotations

import json
import platform
import socket
import time
from collections.abc import Callable

import pytest

from cluster import Cluster, MakeCluster
from control import Control
from eventually import eventually
from processes import kill_and_wait

#: Answers each connection with its wall clock, after an fsync.
SERVER = """
import os, socket, time
server, data = socket.create_server(("127.0.0.1", int(os.environ["PORT"]))), open("data", "w")
while True:
    with server.accept()[0] as client:
        os.fsync(data)
        client.sendall(str(time.time()).encode())
"""
HOUR = 3_600
needs_clocks = pytest.mark.skipif(platform.machine() != "x86_64", reason="clocks move only on x86-64")


@pytest.fixture
def pair(own_program: MakeCluster) -> Cluster:
    config = "wire: all\nmesh: {links: none}\nhealth: {check: none}\nworker: {command: [python3, server.py]}\n"
    cluster = own_program(config, {"server.py": SERVER})
    cluster.do("up", 2)
    await_listening(cluster)
    return cluster


def await_listening(cluster: Cluster) -> None:
    eventually(lambda: all(node["listens"] for node in cluster.status()["nodes"]), "the nodes listen")


def post(cluster: Cluster, target: str) -> None:
    with Control(cluster.directory) as control:
        code, document = control.ask("POST", f"/v1/{target}")
    assert code == 200, document


def hours_ahead(cluster: Cluster, number: int) -> int:
    with socket.create_connection(("127.0.0.1", cluster.port(number)), timeout=20) as client:
        return round((float(client.recv(100)) - time.time()) / HOUR)


def heal(cluster: Cluster, *faults: str) -> None:
    """Checks that `status` and `heal` name these faults, and that none is left afterwards."""
    shown = [line.removeprefix("fault: ") for line in cluster.do("status").splitlines() if line.startswith("fault: ")]
    assert shown == list(faults)
    assert cluster.run("heal").stderr.splitlines() == [f"healed: {fault}" for fault in faults]
    status = cluster.status()
    assert "traps" not in status and not any("faults" in node for node in status["nodes"])


def test_slow_and_failing_disks(pair: Cluster) -> None:
    post(pair, "reset?errors=true")
    await_listening(pair)
    post(pair, "nodes/1/disk?delay=1000")
    post(pair, "nodes/2/disk?fail=true")
    assert [node["faults"] for node in pair.status()["nodes"]] == [{"disk_delay_seconds": 1000}, {"disk_fails": True}]
    heal(pair, "node-1: disk syncs delayed by 1000000 ms", "node-2: disk fails")
    assert [hours_ahead(pair, 1), hours_ahead(pair, 2)] == [0, 0]


@needs_clocks
def test_a_clock_stays_moved_under_the_next_daemon_but_not_in_the_next_process(pair: Cluster) -> None:
    post(pair, f"nodes/1,2/clock?seconds={-HOUR}")
    pair.do("restart", 2)
    kill_and_wait(pair.status()["supervisor"]["pid"])
    pair.do("up")
    assert hours_ahead(pair, 1) == -1
    assert pair.node(1)["faults"] == {"clock_offset_seconds": -HOUR}
    pair.do("pause", 1)
    heal(pair, "node-1: paused, clock 3600 s behind")
    assert hours_ahead(pair, 1) == 0


def test_a_node_that_is_kept_down_starts_and_a_stopped_one_does_not(pair: Cluster) -> None:
    pair.do("kill", 1, "--for", "1h")
    pair.do("stop", 2)
    heal(pair, "node-1: kept down")
    pair.do("wait", "--node", 1, "--state", "ready")
    assert pair.node(2)["state"] == "stopped"


def test_a_trap(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster("wire: all\n")
    cluster.do("up", 2)
    with Control(cluster.directory) as trap:
        trap.request("POST", "/v1/traps/t?type=TRANSACTION")
        eventually(lambda: cluster.status().get("traps") == [{"name": "t", "holding": False}], "the trap is set")
        cluster.do("send", json.dumps({"n": 1}), "--node", 1)
        assert trap.getresponse().status == 200
    heal(cluster, "trap t: holding")
    eventually(lambda: len(cluster.pool(2)) == 1, "the held message arrives")
