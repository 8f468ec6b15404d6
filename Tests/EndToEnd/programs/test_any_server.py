"""What makes any server a node: further ports, lists of the others, readiness, hooks, order, and its own kind of links."""

from __future__ import annotations

import errno
import json
import socket
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster import Cluster
from eventually import eventually

FAILED = 1

#: Makes a cluster of servers, given the rest of its cluster.yaml, which begins inside `worker`.
MakeCluster = Callable[[str], Cluster]

#: Listens on both of its ports, dials the addresses in DIAL, and counts who connects.
SERVER = """
import asyncio, os

def count(reader, writer):
    with open("connections", "a") as file:
        file.write("x")

async def main():
    for port in (os.environ["PORT"], os.environ["PORT_CLIENT"]):
        await asyncio.start_server(count, "127.0.0.1", int(port))
    links = []
    for address in os.environ.get("DIAL", "").split():
        host, port = address.split(":")
        while True:
            try:
                links.append(await asyncio.open_connection(host, int(port)))
                break
            except OSError:
                await asyncio.sleep(0.05)
    print("up")
    await asyncio.Event().wait()

asyncio.run(main())
"""

BASE = """
template: none
worker:
  command: [python3, ../server.py]
  ports: [client]
"""


@pytest.fixture
def make(new_cluster: Callable[..., Cluster]) -> MakeCluster:
    def make(config: str) -> Cluster:
        cluster = new_cluster(BASE + config)
        (cluster.directory / "server.py").write_text(SERVER)
        return cluster

    return make


def events(cluster: Cluster) -> list[str]:
    return [json.loads(line)["message"] for line in cluster.do("events", "--json").splitlines()]


def test_nodes_have_named_ports_and_dial_a_list_of_them(make: MakeCluster) -> None:
    cluster = make("""
  env: {DIAL: "{{list.earlier}}"}
lists: {earlier: {of: earlier, each: "127.0.0.1:{{port.client}}", join: " "}}
""")
    cluster.do("up", 3)
    status = cluster.status()
    assert [node["ports"] for node in status["nodes"]] == [{"client": cluster.port(1000 + n)} for n in (1, 2, 3)]
    assert status["mesh"]["formed"] and status["mesh"]["links"] == 3, "links to named ports count"
    assert str(cluster.port(1002)) in cluster.do("status", "--ports")
    cluster.do("partition", "1", "2,3")
    eventually(lambda: cluster.status()["mesh"]["links"] == 1, "the end of connections to named ports")


def test_a_port_that_somebody_else_has_is_named(make: MakeCluster) -> None:
    cluster = make("")
    with socket.create_server(("127.0.0.1", cluster.port(1002))):
        result = cluster.run("up", 3)
    assert result.returncode != 0
    assert f"port {cluster.port(1002)} is taken by pid" in result.stderr and "node-2 needs it" in result.stderr


def test_a_star_is_connected(make: MakeCluster) -> None:
    cluster = make("""
  env: {DIAL: "{{list.hub}}"}
mesh: {known_peers: [1]}
lists: {hub: {of: known, each: "127.0.0.1:{{port}}", join: " "}}
""")
    said = cluster.run("up", 4)
    assert said.returncode == 0, said.stderr
    assert "connected 4 nodes by 3 of 6 possible links" in said.stderr
    assert cluster.status()["mesh"]["sparse"] is True


def test_nodes_that_are_ready_early_may_be_linked_completely_in_a_sparse_mesh(make: MakeCluster) -> None:
    cluster = make("""
  env: {DIAL: "{{list.earlier}}"}
overrides: {node-4: {env: {DIAL: "{{list.hub}}"}}}
mesh: {known_peers: [1], start: in turn}
lists:
  earlier: {of: earlier, each: "127.0.0.1:{{port}}", join: " "}
  hub: {of: known, each: "127.0.0.1:{{port}}", join: " "}
""")
    said = cluster.run("up", 4)
    assert "connected 4 nodes by 4 of 6 possible links" in said.stderr, said.stderr


def test_a_node_that_awaits_its_turn_refuses_connections(make: MakeCluster) -> None:
    cluster = make("""
  env: {DIAL: "{{list.others}}"}
mesh: {start: in turn, links: none}
lists:
  others: {of: others, each: "{{port}}", join: " "}
""")
    dial = "import os, socket\nprint([socket.socket().connect_ex(('127.0.0.1', int(os.environ.pop('DIAL'))))], flush=True)\n"
    (cluster.directory / "server.py").write_text(dial + SERVER)
    cluster.do("up", 2)
    assert f"[{errno.ECONNREFUSED}]" in cluster.do("logs", "node-1")


def test_no_links_are_awaited_if_none_are_made(make: MakeCluster) -> None:
    cluster = make("mesh: {links: none}\n")
    cluster.do("up", 3)
    mesh = cluster.status()["mesh"]
    assert (mesh["formed"], mesh["links_expected"]) == (True, 0)


def test_looking_whether_a_server_is_ready_leaves_no_trace(make: MakeCluster) -> None:
    cluster = make("mesh: {links: none}\nhealth: {interval: 50ms}\n")
    cluster.do("up", 2)
    cluster.do("restart", "1", "2")
    cluster.do("wait", "--node", "all")
    assert not (cluster.folder(1) / "connections").exists()


class TestReadiness:
    def test_a_command_decides(self, make: MakeCluster) -> None:
        cluster = make('mesh: {links: none}\nhealth: {ready: [test, -e, "../go-{{number}}"]}\n')
        cluster.do("up", 2, "--no-wait")
        (cluster.directory / "go-1").touch()
        eventually(lambda: cluster.node(1)["state"] == "ready", "readiness")
        assert cluster.node(2)["state"] == "starting"
        (cluster.directory / "go-2").touch()
        cluster.do("wait", "--node", "all")

    def test_its_last_words_explain_a_failure(self, make: MakeCluster) -> None:
        cluster = make("""
health: {ready: [sh, -c, "echo no quorum; exit 3"], startup: 3s}
restart: {policy: never}
""")
        result = cluster.run("up", 1)
        assert result.returncode == FAILED
        assert "health.ready failed (exit code 3; last output: no quorum)" in result.stderr

    def test_a_missing_command_stops_nothing_half_way(self, make: MakeCluster) -> None:
        cluster = make("health: {ready: [no-such-program]}\n")
        result = cluster.run("up", 2)
        assert 'cannot run "no-such-program" from health.ready: not in the PATH' in result.stderr
        assert not cluster.folder(1).exists()


class TestHooks:
    @staticmethod
    def note(word: str) -> str:
        return f'[sh, -c, "echo {word} {{{{name}}}} | tee -a ../notes"]'

    def notes(self, cluster: Cluster) -> list[str]:
        return (cluster.directory / "notes").read_text().splitlines()

    def test_each_runs_once_in_the_node_concerned(self, make: MakeCluster) -> None:
        hooks = ", ".join(f"{name}: {self.note(name)}" for name in ("ready", "adding", "added", "removed"))
        cluster = make(f"mesh: {{links: none}}\nhooks: {{{hooks}}}\n")
        said = cluster.run("up", 2)
        assert "ready: ready node-1" in said.stderr
        cluster.do("restart", "all", "--rolling")
        cluster.do("add", 2)
        cluster.do("remove", 3)
        cluster.do("down", "--keep")
        cluster.do("up")
        assert self.notes(cluster) == [
            "ready node-1", "adding node-3", "added node-3", "adding node-4", "added node-4", "removed node-3",
        ]
        assert "ready: ready node-1" in events(cluster)

    def test_a_failure_is_named_and_can_be_mended(self, make: MakeCluster) -> None:
        cluster = make('mesh: {links: none}\nhooks: {ready: [sh, -c, "echo $PORT; test -e ../mended"]}\n')
        result = cluster.run("up", 1)
        assert result.returncode == FAILED
        assert f"ready: {cluster.port(1)}\n" in result.stderr
        assert "the hook `ready` failed in node-1: exit code 1" in result.stderr
        assert cluster.node(1)["state"] == "ready"
        (cluster.directory / "mended").touch()
        cluster.do("up")

    def test_one_that_hangs_is_ended(self, make: MakeCluster) -> None:
        cluster = make('mesh: {links: none}\nhooks: {ready: [sh, -c, "sleep 1000 & wait"], timeout: 300ms}\n')
        result = cluster.run("up", 1)
        assert "the hook `ready` failed in node-1: timed out after 300 ms" in result.stderr

    def test_one_that_writes_without_end_is_ended_too(self, make: MakeCluster) -> None:
        cluster = make("mesh: {links: none}\nhooks: {ready: ['yes'], timeout: 2s}\n")
        result = cluster.run("up", 1)
        assert "timed out after 2 s; last output: y" in result.stderr

    def test_a_node_stays_if_its_removal_fails(self, make: MakeCluster) -> None:
        cluster = make("mesh: {links: none}\nhooks: {removed: ['false']}\n")
        cluster.do("up", 2)
        result = cluster.run("remove", 2)
        assert "the hook `removed` failed in node-2: exit code 1; node-2 was not removed" in result.stderr
        assert cluster.node(2)["state"] == "ready"
        cluster.do("remove", 2, "--force")
        assert len(cluster.status()["nodes"]) == 1

    def test_a_node_does_not_start_if_its_preparation_fails(self, make: MakeCluster) -> None:
        cluster = make('mesh: {links: none}\nhooks: {adding: [test, -e, ../allowed]}\n')
        cluster.do("up", 1)
        result = cluster.run("add")
        assert "the hook `adding` failed in node-2: exit code 1" in result.stderr
        (cluster.directory / "allowed").touch()
        cluster.do("start", 2)
        cluster.do("wait", "--node", "all")


def test_a_terminal_gets_each_line_at_once(make: MakeCluster) -> None:
    cluster = make("  tty: true\nmesh: {links: none}\n")
    cluster.do("up", 1)
    log: Path = cluster.folder(1) / "node.log"
    eventually(lambda: log.read_text() == "up\n", "the first line")
