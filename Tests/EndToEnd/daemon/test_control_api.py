"""The control API: its example in the help, its errors, events and metrics."""

from __future__ import annotations

import json
import subprocess

import pytest
from prometheus_client.parser import text_string_to_metric_families

from cluster import Cluster
from control import Control

#: What Prometheus' conventions want a name to end with, for figures that have a unit.
UNITS = ("_seconds", "_bytes", "_total")
UNITLESS = {
    "supervisor_mesh_links", "supervisor_mesh_links_expected", "supervisor_mesh_links_cut", "supervisor_mesh_formed",
    "supervisor_mesh_converged", "supervisor_faults", "supervisor_log_readers", "supervisor_nodes",
    "supervisor_node_peers", "supervisor_node_ready", "supervisor_node_transactions",
}


@pytest.fixture
def control(mesh: Cluster) -> Control:
    with Control(mesh.directory) as control:
        yield control


def test_the_curl_line_of_the_help_prints_the_status(mesh: Cluster) -> None:
    [line] = [line for line in mesh.do("help").splitlines() if "curl" in line]
    status = json.loads(subprocess.check_output(line, shell=True, cwd=mesh.directory))
    assert [node["pid"] for node in status["nodes"]] == mesh.pids()


@pytest.mark.parametrize(
    ("method", "target", "body", "status", "code"),
    [
        ("GET", "/v1/nodes/9", None, 404, "node_not_found"),
        ("GET", "/v1/events?since=x", None, 400, "bad_request"),
        ("GET", "/v1/events?follow=perhaps", None, 400, "bad_request"),
        ("GET", "/v1/logs?node=9", None, 404, "node_not_found"),
        ("GET", "/v1/logs?lines=-1", None, 400, "bad_request"),
        ("POST", "/v1/nodes", '{"count":0}', 400, "bad_request"),
        ("DELETE", "/v1/nodes/9", None, 404, "node_not_found"),
        ("POST", "/v1/nodes/1/resume", "", 409, "conflict"),
        ("POST", "/v1/nodes/1/disk?delay=1", "", 409, "conflict"),
        ("POST", "/v1/transactions", "[]", 400, "bad_request"),
        ("POST", "/v1/transactions?node=9", "{}", 404, "node_not_found"),
        ("PUT", "/v1/faults", '{"down":[["node-1"]]}', 400, "bad_request"),
        ("PUT", "/v1/faults", '{"down":[["node-1","node-9"]]}', 404, "node_not_found"),
        ("POST", "/v1/down", '{"keep":1}', 400, "bad_request"),
    ],
)
def test_an_error_has_its_code(control: Control, method: str, target: str, body: str | None, status: int, code: str) -> None:
    answered, document = control.ask(method, target, body)
    assert (answered, document["error"]["code"]) == (status, code)


@pytest.mark.guards_data
def test_events_go_on_behind_a_cursor_over_a_restart_of_the_daemon(mesh: Cluster) -> None:
    before = [json.loads(line) for line in mesh.do("events", "--json").splitlines()]
    assert [event["cursor"] for event in before] == list(range(1, len(before) + 1))
    mesh.do("down", "--keep")
    mesh.do("up")
    after = [json.loads(line) for line in mesh.do("events", "--json", "--since", before[-1]["cursor"]).splitlines()]
    assert after[0]["cursor"] == before[-1]["cursor"] + 1
    with Control(mesh.directory) as control:
        control.request("GET", "/v1/events?follow=false", headers={"Last-Event-ID": str(after[0]["cursor"])})
        first = control.getresponse().read().decode().partition("\n")[0]
    assert first == f"id: {after[1]['cursor']}"


def test_metrics_are_what_prometheus_reads(mesh: Cluster) -> None:
    with Control(mesh.directory) as control:
        control.request("GET", "/metrics")
        answer = control.getresponse()
        text = answer.read().decode()
    assert answer.getheader("Content-Type") == "text/plain; version=0.0.4; charset=utf-8"
    families = {family.name: family for family in text_string_to_metric_families(text)}
    for family in families.values():
        name = f"{family.name}_total" if family.type == "counter" else family.name
        assert family.documentation and family.type in {"gauge", "counter"}, name
        assert name.endswith(UNITS) or name in UNITLESS, f"{name} says no unit"
        assert text.count(f"# TYPE {name} ") == 1
    for name in ("uptime_seconds", "cpu_seconds", "memory_bytes", "restarts", "ready", "peers", "transactions"):
        samples = families[f"supervisor_node_{name}"].samples
        assert {sample.labels["node"] for sample in samples} == {"node-1", "node-2", "node-3"}
    states = {sample.labels["state"]: sample.value for sample in families["supervisor_nodes"].samples}
    assert states["ready"] == 3 and sum(states.values()) == 3


@pytest.mark.parametrize(
    ("method", "target", "body", "ignored"),
    [
        ("POST", "/v1/nodes", '{"count":1,"private":true}', ["private"]),
        ("POST", "/v1/nodes?wait=true", '{"count":1}', ["wait"]),
        ("POST", "/v1/nodes/1/start", '{"force":true}', ["force"]),
        ("POST", "/v1/transactions?to=node-2", '{"any":"field"}', ["to"]),
        ("GET", "/v1/status?verbose&sync=1", None, ["verbose"]),
        ("GET", "/v1/status?sync=1", None, None),
    ],
)
def test_the_answer_names_the_fields_that_were_ignored(mesh: Cluster, method, target, body, ignored) -> None:
    with Control(mesh.directory) as control:
        control.request(method, target, body)
        response = control.getresponse()
        assert (response.status, json.loads(response.read()).get("ignored")) == (200, ignored)
        assert response.headers.get_all("Ignored-Fields") == ignored
