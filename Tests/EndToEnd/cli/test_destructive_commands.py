"""A request or a command line that destroys something is refused unless all of it is understood."""

from __future__ import annotations

import json

import pytest

from cluster import Cluster
from control import Control

pytestmark = pytest.mark.guards_data

USAGE = 2


@pytest.fixture(scope="module")
def watched(tmp_path_factory):
    """A cluster with data and a fault, which no test may change."""
    cluster = Cluster(tmp_path_factory.mktemp("strict") / "mesh")
    try:
        cluster.do("up", 3)
        cluster.do("send", '{"precious":1}')
        cluster.wait_until_converged()
        cluster.do("link", 1, 2, "--delay", "1ms")
        yield cluster
    finally:
        cluster.close()


@pytest.fixture
def untouched(watched):
    def summary():
        status = watched.status()
        nodes = [(node["pid"], node["state"], watched.pool(node["number"])) for node in status["nodes"]]
        return nodes, status["mesh"]["faults"]

    before = summary()
    yield watched
    assert summary() == before


@pytest.mark.parametrize(
    ("method", "target", "body", "named"),
    [
        ("POST", "/v1/down?kep=true", None, "kep"),
        ("POST", "/v1/down?keep=yes", None, "yes"),
        ("POST", "/v1/down?keep=true&x=%ff", None, "percent-encoded"),
        ("POST", "/v1/down", '{"Keep":true}', "Keep"),
        ("POST", "/v1/down", '{"keep":null}', "keep"),
        ("POST", "/v1/down", '{"keep":"true"}', "keep"),
        ("POST", "/v1/down", '{"nodes":["node-1"]}', "nodes"),
        ("POST", "/v1/down", "keep=true", "not JSON"),
        ("DELETE", "/v1/nodes/3?keep_data=1", None, "keep_data"),
        ("DELETE", "/v1/nodes/3", '{"force":true}', "force"),
        ("DELETE", "/v1/nodes/3?force=true&force=false", None, "two values"),
        ("POST", "/v1/reset?keep=true", None, "keep"),
        ("POST", "/v1/reset", '{"keep":true}', "no body"),
        ("POST", "/v1/nodes/3/stop?for=10", None, "for"),
        ("POST", "/v1/nodes/3/pause?for=10", None, "for"),
        ("POST", "/v1/nodes/3/kill?sig=HUP", None, "sig"),
        ("POST", "/v1/nodes/3/kill", '{"for":10}', "only for, signal in the query"),
        ("POST", "/v1/nodes/3/restart", '{"update":true}', "update: unknown member"),
        ("POST", "/v1/nodes/3/start?update=true&only=.env", None, "only"),
        ("POST", "/v1/nodes?update=true", '{"cuont":1}', "cuont"),
        ("POST", "/v1/nodes/3/clock?second=5", None, "second"),
        ("POST", "/v1/nodes/3/disk", '{"delay":1}', "only delay, fail in the query"),
        ("DELETE", "/v1/faults?node=1", None, "node"),
        ("DELETE", "/v1/faults", '{"partition":[]}', "no body"),
        ("DELETE", "/v1/traps/t?drop=true", None, "drop"),
        ("PUT", "/v1/faults", '{"partitions":[["node-1"],["node-2"]]}', "partitions"),
        ("PUT", "/v1/faults", '{"links":[{"from":"node-1","to":"node-2","delay":1}]}', "links[0].delay"),
        ("PUT", "/v1/faults", '{"links":[{"from":"node-1","to":"node-2","drop":[{"type":"A","n":1}]}]}', "drop[0].n"),
    ],
)
def test_a_request_with_an_unknown_part_changes_nothing(untouched, method, target, body, named):
    with Control(untouched.directory) as control:
        code, answer = control.ask(method, target, body)
    assert (code, answer["error"]["code"]) == (400, "bad_request")
    assert named in answer["error"]["message"]


@pytest.mark.parametrize(
    ("query", "body"),
    [("?keep=true", None), ("", '{"keep":true}'), ("?keep", '{"keep":false}'), ("?keep=false&keep=1", "{}")],
)
def test_keep_counts_wherever_it_is_said(mesh, query, body):
    with Control(mesh.directory) as control:
        assert control.ask("DELETE", f"/v1/nodes/3{query}", body)[0] == 200
        assert control.ask("POST", f"/v1/down{query}", body)[0] == 200
    assert [mesh.pool(number) for number in (1, 2, 3)] == [[], [], []]


def test_what_destroys_nothing_still_ignores_unknown_members(mesh):
    with Control(mesh.directory) as control:
        assert control.ask("POST", "/v1/nodes?update=false", '{"count":1,"note":"x"}')[1]["nodes"] == ["node-4"]
        assert control.ask("POST", "/v1/nodes/4/stop", "{ }")[1]["state"] == "stopped"
        faults = control.ask("GET", "/v1/faults")[1]
        assert control.ask("PUT", "/v1/faults", json.dumps(faults))[0] == 200


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("down -v", "To keep it, add --keep"),
        ("-v down", "cannot be combined with `down`"),
        ("down --version", "cannot be combined with `down`"),
        ("hunt again -v", "cannot be combined with `hunt`"),
        ("hunt again -h", "instead of running `hunt`"),
        ("down --keep -h", "instead of running `down`"),
        ("send -h {}", "instead of running `send`"),
        ("remove 3 --help", "instead of running `remove`"),
        ("down --file --keep", "followed by the option --keep"),
        ("down --file other.yaml", "the running cluster was started with cluster.yaml"),
        ("stop 1 --file ../other/cluster.yaml", "the running cluster was started with cluster.yaml"),
        ("down -C /nowhere", "-C (--directory) can have only one value"),
        ("kill 2 --for 1s --for 2s", '--for can have only one value, but you gave it "1s" and "2s"'),
        ("remove all but 3", '"but" is not a node'),
        ("kill -9 2", '"-9" is not a node'),
        ("kill -s HUP -s TERM 2", "--signal"),
        ("down --timeout 10", "takes a time such as"),
        ("down -t 10", "stop.timeout"),
        ("up -d", "background"),
        ("logs --tail 20", "--lines"),
        ("-f cluster.yaml down", "--file"),
    ],
)
def test_a_command_line_with_a_doubtful_part_changes_nothing(untouched, line, said):
    result = untouched.run(*line.split())
    assert result.returncode == USAGE and said in result.stderr, result.stderr


@pytest.mark.parametrize("line", ["down --help", "down -h", "-h down", "hunt again --help", "export systemd --help"])
def test_a_question_for_help_is_answered(untouched, line):
    assert "Usage: supervisor" in untouched.do(*line.split())


def test_file_names_the_configuration_of_the_cluster(cluster):
    (cluster.directory / "cluster.yaml").rename(cluster.directory / "other.yaml")
    cluster.do("up", "--file", "other.yaml")
    cluster.do("stop", 1, "--file", cluster.directory / "other.yaml")
    cluster.do("down", "--keep", "--file", "./other.yaml")
    assert cluster.run("down", "--file", "missing.yaml").returncode == USAGE
    assert cluster.folder(1).is_dir()
    cluster.do("down", "--file", "other.yaml")
    assert cluster.leftovers() == []
