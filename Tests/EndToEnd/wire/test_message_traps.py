"""Traps, which hold messages in the wire."""

from __future__ import annotations

import json
import os
from collections.abc import Callable

import pytest

from cluster import Cluster
from control import Control
from eventually import eventually


@pytest.fixture
def wired(new_cluster: Callable[..., Cluster]) -> Cluster:
    cluster = new_cluster("wire: all\n")
    cluster.do("up", 2)
    return cluster


def ask(cluster: Cluster, method: str, target: str, body: dict | None = None) -> tuple[int, dict]:
    with Control(cluster.directory) as control:
        return control.ask(method, target, body and json.dumps(body))


def arm(cluster: Cluster, trap: str) -> Control:
    """Sets a trap, and returns the connection on which its answer comes."""
    control = Control(cluster.directory)
    control.request("POST", f"/v1/traps/{trap}")
    ask(cluster, "GET", "/v1/status?sync=10")
    return control


@pytest.mark.parametrize("release", ["/v1/traps/t", "/v1/faults"])
@pytest.mark.guards_data
def test_a_message_is_held_until_its_release(wired: Cluster, release: str) -> None:
    with arm(wired, "t?type=TRANSACTION&nth=2&from=1&half=true") as trap:
        for number in range(3):
            ask(wired, "POST", "/v1/transactions?node=1", {"n": number})
        held = json.load(trap.getresponse())
        assert held == {"from": "node-1", "to": "node-2", "type": "TRANSACTION", "name": "TRANSACTION"}
    ask(wired, "POST", "/v1/transactions?node=2", {"n": 3})
    eventually(lambda: [len(wired.pool(1)), len(wired.pool(2))] == [4, 2], "the other direction flows")
    assert ask(wired, "DELETE", release)[0] == 200
    eventually(lambda: len(wired.pool(2)) == 4, "the held messages arrive")


def test_a_trap_for_all_holds_the_messages_of_every_link(wired: Cluster) -> None:
    with arm(wired, "t?type=TRANSACTION&all=true") as trap:
        ask(wired, "POST", "/v1/transactions?node=1", {"n": 1})
        assert json.load(trap.getresponse())["from"] == "node-1"
    with arm(wired, "back?type=TRANSACTION&from=2") as trap:
        ask(wired, "POST", "/v1/transactions?node=2", {"n": 2})
        assert trap.getresponse().status == 200
    ask(wired, "DELETE", "/v1/traps/back")
    ask(wired, "GET", "/v1/status?sync=10")
    assert [node["transactions"] for node in ask(wired, "GET", "/v1/status?sync=10")[1]["nodes"]] == [1, 1]
    ask(wired, "DELETE", "/v1/traps/t")
    eventually(lambda: len(wired.pool(1)) == len(wired.pool(2)) == 2, "the held messages arrive")


def test_requests_that_hold_nothing(wired: Cluster) -> None:
    for query, status in {"nth=0": 400, "half=maybe": 400, "from=1&to=node-1": 400, "to=9": 404}.items():
        assert ask(wired, "POST", f"/v1/traps/t?{query}")[0] == status
    with arm(wired, "t?type=NEVER") as trap:
        assert ask(wired, "POST", "/v1/traps/t")[0] == 409
        assert ask(wired, "DELETE", "/v1/traps/t") == (200, {"released": True})
        assert trap.getresponse().status == 409
    arm(wired, "t?type=NEVER").close()
    wired.status()
    assert ask(wired, "DELETE", "/v1/traps/t") == (200, {"released": False})


def test_without_the_wire_the_refusal_names_the_key(mesh: Cluster) -> None:
    link = {"from": "node-1", "to": "node-2", "loss": 0.5, "retransmits": True}
    for status, answer in [ask(mesh, "POST", "/v1/traps/t"), ask(mesh, "PUT", "/v1/faults", {"links": [link]})]:
        assert status == 409 and "wire: all" in str(answer)


def test_kills_and_cuts_at_a_held_message_leave_no_socket_in_the_wire(wired: Cluster) -> None:
    descriptors = f"/proc/{wired.wire_process()}/fd"
    before = len(os.listdir(descriptors))
    for fault in ["kill 1", "kill 2", "partition 1 2", "partition 1 2 --silent"]:
        with arm(wired, "t?half=true") as trap:
            ask(wired, "POST", "/v1/transactions?node=1", {"fault": fault})
            assert trap.getresponse().status == 200
        wired.do(*fault.split())
        ask(wired, "DELETE", "/v1/faults")
        wired.wait_until_converged()
    eventually(lambda: len(os.listdir(descriptors)) <= before, "the old connections are closed")
