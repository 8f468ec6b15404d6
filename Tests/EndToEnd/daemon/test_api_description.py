"""Real answers fit the OpenAPI description.

`Control` checks each answer of each test. These tests derive their requests from the description, so that they reach every route
and parameter, including future ones.
"""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlencode

import pytest
from openapi_spec_validator import OpenAPIV31SpecValidator

from api_description import APIDescription
from cluster import SUPERVISOR, Cluster, MakeCluster
from control import Answer, Control
from feeds import id_of

SERVER = """
import os, socket
server = socket.create_server(("", int(os.environ["PORT"])))
print("listening", flush=True)
while True:
    server.accept()[0].close()
"""
OWN_PROGRAM = """
mesh: {links: none}
worker: {command: [python3, -S, server.py]}
"""
ROLES = """
hosts: separate
power_cuts: true
roles:
  peer: {nodes: 2}
  migrate: {job: always, command: ["true"]}
overrides: {node-2: {nat: full-cone}}
"""

#: Nodes, lists and roles; then an unknown node, a malformed list and a name that is not UTF-8.
NAMES = ["1", "node-2", "2,node-3", "peer", "migrate", "9", "1,", "%ff"]
#: Most parameters accept "1". Only those for a node or a text accept a role.
VALUES = ["1", "migrate"]
#: Parameters without which a request would fail, or wait for ever.
QUERIES = {
    "events": {"follow": "false"},
    "messages": {"follow": "false"},
    "cutPower": {"nodes": "1,2"},
    "setTrap": {"call": "rename"},
    "releaseGuard": {"thread": "1"},
}
TRANSACTION = {"hello": "world"}
BODIES = {
    "submit": TRANSACTION,
    "addNodes": {"up_to": "configured"},
    "reportWave": {"value": "v1", "origin": "node-1", "sent_ms": 1, "seen": [{"node": "node-2", "after_seconds": 0.1}]},
    "setCommand": {"command": ["python3", "-S", "server.py"], "nodes": ["node-1"]},
    "setFaults": {"links": [{"from": "node-1", "to": "node-2", "delay_seconds": 0.001, "drop": [{"type": "VOTE"}]}]},
}
#: After these operations, the next request needs its nodes back.
STOPPING = {"removeNode", "stop", "restart", "kill", "pause", "cutPower"}
#: These succeed only with a message to hold, for a worker, and with an entry in the bin. Their own tests cover that.
ALWAYS_REFUSED = {"setTrap", "link", "undelete"}
#: `wipe` is for copies too, but it answers a list with 200 and an error for each node.
ONLY_IN_COPIES = {"join", "leave", "setCommand"}
ONLY_FOR_BUILT_IN_NODES = {"transaction", "feed"}


def requests(path: str, operation: dict) -> Iterator[tuple[str, str | None]]:
    """Yields the targets and bodies of requests that each vary one part: the body, a parameter or the name."""
    query = QUERIES.get(operation["operationId"], {})
    body = json.dumps(BODIES.get(operation["operationId"], {})) if "requestBody" in operation else None

    def target(name: str = "1", **more: str) -> str:
        return f"{path.format(name=name, id=id_of(TRANSACTION))}?{urlencode(query | more)}"

    yield target(), "[not JSON"
    parameters = [parameter["name"] for parameter in operation.get("parameters", []) if parameter.get("in") == "query"]
    for parameter in ["unknown", *parameters]:
        for value in ["perhaps"] if parameter in ("follow", "keep", "volumes") else VALUES:
            yield target(**{parameter: value}), body
    for name in NAMES if "{name}" in path else NAMES[:1]:
        yield target(name), body


def try_every_route(directory: Path, description: APIDescription) -> set[str]:
    """Sends all requests to a running cluster, and returns the operations that never succeeded."""
    refused = {operation["operationId"] for operation in description.operations.values()}
    down_last = sorted(description.operations.items(), key=lambda item: item[1]["operationId"] == "down")
    with Control(directory) as control:
        for (method, path), operation in down_last:
            for target, body in requests(path, operation):
                control.request(method, target, body)
                response = control.getresponse()
                response.read()
                # The daemon ends the connection after a refused WebSocket handshake.
                control.close()
                if response.status != 200:
                    continue
                refused.discard(operation["operationId"])
                if operation["operationId"] in STOPPING or "reset?nodes" in target:
                    control.ask("POST", "/v1/nodes/1,2,3/resume")
                    subprocess.run([SUPERVISOR, "-C", directory, "up"], stdout=subprocess.DEVNULL, check=True)
    return refused


def test_the_description_is_valid(api_description: APIDescription) -> None:
    OpenAPIV31SpecValidator(api_description.document).validate()


def test_built_in_nodes(mesh: Cluster, api_description: APIDescription) -> None:
    refused = try_every_route(mesh.directory, api_description)
    assert refused == ALWAYS_REFUSED | ONLY_IN_COPIES | {"cutPower", "writeBack"}


def test_own_programs_without_the_wire(own_program: MakeCluster, api_description: APIDescription) -> None:
    cluster = own_program(OWN_PROGRAM + "wire: off", {"server.py": SERVER})
    cluster.do("up")
    refused = try_every_route(cluster.directory, api_description)
    without_wire = {"cutPower", "writeBack", "messages", "setFaults", "submit"}
    assert refused == ALWAYS_REFUSED | ONLY_IN_COPIES | ONLY_FOR_BUILT_IN_NODES | without_wire


def test_roles_in_a_copy(own_program: MakeCluster, api_description: APIDescription) -> None:
    cluster = own_program(OWN_PROGRAM + ROLES, {"server.py": SERVER})
    command = cluster.command("run", "--", "sh", "-c", "printenv SUPERVISOR_CLUSTER; cat")
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
        copy = Path(run.stdout.readline().strip())
        assert try_every_route(copy, api_description) == ALWAYS_REFUSED | ONLY_FOR_BUILT_IN_NODES | {"submit"}


def test_streams_that_mix_events_and_messages(mesh: Cluster) -> None:
    with Control(mesh.directory) as watcher, Control(mesh.directory) as control:
        watcher.request("GET", "/v1/messages")
        watcher.getresponse()
        mesh.do("send")
        for target, event in ("events?messages=0", b"node_state"), ("messages?since=1000000", b"warning"):
            control.request("GET", f"/v1/{target}&follow=false")
            lines = control.getresponse().read().splitlines()
            assert b"event: message" in lines and b"event: " + event in lines


@pytest.mark.parametrize(("length", "status"), [("many", 400), ("2000000", 413)])
def test_violations_of_http(mesh: Cluster, length: str, status: int) -> None:
    with Control(mesh.directory) as control:
        control.request("POST", "/v1/transactions", headers={"Content-Length": length})
        response = control.getresponse()
        assert response.status == status and response.read()


@pytest.mark.parametrize(
    "answer",
    [
        Answer("POST", "/v1/waves", 200, "application/json", b"{}"),
        Answer("POST", "/v1/waves", 200, "application/json", b'{"watched":true,"more":1}'),
        Answer("POST", "/v1/waves", 409, "application/json", b'{"error":{"code":"conflict","message":""}}'),
        Answer("POST", "/v1/waves", 400, "application/json", b'{"error":{"code":"rejected","message":""}}'),
        Answer("GET", "/v1/nodes/1,2", 200, "application/json", b'{"nodes":[{}]}'),
        Answer("GET", "/v1/events?since=0", 200, "text/event-stream", b"id: 1\ndata: {}\n\n"),
        Answer("GET", "/v1/logs", 200, "application/x-ndjson", b"{}\n"),
        Answer("GET", "/v1/unknown", 200, "application/json", b"{}"),
    ],
)
def test_the_check_refuses_an_undescribed_answer(answer: Answer) -> None:
    with pytest.raises(AssertionError, match="the answer"):
        Control.check(answer)
