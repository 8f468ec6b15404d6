"""A program's socket calls return the same without the wire, observed, delayed and in a copy."""

import functools
import json
import socket
import sys
from itertools import zip_longest

import pytest

from cluster import SUPPORT, Cluster
from hosts import only_loopback

CONFIG = """
nodes: 2
template: none
mesh: {links: none}
health: {timeout: 5m}
lists: {hosts: {each: "{{host}}"}}
"""
HUNT = """
write: {line: "put {value}", yes: ok, timeout: 200s}
read: {command: [echo, v0]}
keep: ["true"]
settle: 100ms
"""


def run_in_cluster(cluster, setting):
    cluster.do("up")
    if setting == "delayed":
        cluster.do("link", 1, 2, "--delay", "1ms")
    node = cluster.node(1)
    with socket.create_connection((node["host"], node["port"]), 200) as link:
        link.sendall(b"put\n")
        assert link.recv(9) == b"ok\n", cluster.logs()


def run_in_copy(cluster):
    (cluster.directory / "hunt.yaml").write_text(HUNT)
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text("nodes 2\n0ms write v1 at node-1 and wait\n")
    cluster.do("hunt", "again", "--times", 1, "--clusters", 1, timeout=200)


@pytest.fixture(scope="module")
def transcript(tmp_path_factory):
    @functools.cache
    def make(hosts, setting):
        folder = tmp_path_factory.mktemp(f"{hosts}-{setting}")
        file = folder / "transcript.json"
        command = [sys.executable, "-S", str(SUPPORT / "programs/sockets.py"), "{{number}}", str(file), "{{list.hosts}}"]
        config = f"{CONFIG}hosts: {hosts}\nworker: {{command: {json.dumps(command)}}}\n" + "wire: off\n" * (setting == "off")
        with only_loopback():
            cluster = Cluster(folder / "mesh", config)
            try:
                run_in_copy(cluster) if setting == "copy" else run_in_cluster(cluster, setting)
            finally:
                cluster.close()
        return json.loads(file.read_text())

    return make


@pytest.mark.parametrize(
    ("hosts", "model", "setting"),
    [
        *[("shared", "off", setting) for setting in ["observed", "delayed", "copy"]],
        *[("separate", "observed", setting) for setting in ["delayed", "copy"]],
    ],
)
def test_every_call_returns_the_same(transcript, hosts, model, setting):
    expected, found = transcript(hosts, model), transcript(hosts, setting)
    assert len(found) == len(expected) > 500
    differences = [
        next(f"{name}\n{model:>10}: {one}\n{setting:>10}: {other}" for one, other in zip_longest(lines, found[name]) if one != other)
        for name, lines in expected.items()
        if lines != found[name]
    ]
    if differences:
        pytest.fail(f"{len(differences)} sequences differ:\n" + "\n".join(differences[:20]), pytrace=False)
