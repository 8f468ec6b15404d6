"""Commands that wait for a node which somebody else stops, pauses or removes."""

from __future__ import annotations

import subprocess

import pytest

from cluster import SUPERVISOR
from eventually import eventually

#: A node does not get ready while a file with its name and `.held` exists.
HELD = f"""worker: {{command: [sh, -c, 'while test -e "../$NODE_ID.held"; do sleep 0.05; done; exec "{SUPERVISOR}" node-worker']}}
"""


@pytest.mark.parametrize("other, deed", [("stop", "stopped"), ("pause", "paused"), ("remove", "removed")])
@pytest.mark.parametrize("command, existing, code", [("up 3", 0, 6), ("add", 2, 1), ("start 3", 3, 1), ("restart 3 --rolling", 3, 1)])
def test_a_wait_ends_with_the_reason(new_cluster, command, existing, code, other, deed):
    cluster = new_cluster(HELD + "mesh: {links: none}")
    if existing:
        cluster.do("up", existing)
    if existing == 3:
        cluster.do("stop", 3)
    (cluster.directory / "node-3.held").touch()
    with subprocess.Popen(cluster.command(*command.split(), "--timeout", "30s"), stderr=subprocess.PIPE, text=True) as waiting:
        eventually(lambda: "node-3  starting" in cluster.run("status").stdout, "node-3 is starting")
        cluster.do(other, 3)
        said = waiting.stderr.read()
    assert waiting.returncode == code and f"node-3 was {deed}" in said, said


def test_a_node_that_is_stopped_meanwhile_does_not_fail_an_add(new_cluster):
    cluster = new_cluster(HELD + "mesh: {links: none}")
    cluster.do("up", 2)
    held = cluster.directory / "node-3.held"
    held.touch()
    with subprocess.Popen(cluster.command("add", "--timeout", "30s"), stdout=subprocess.DEVNULL) as add:
        eventually(lambda: "node-3  starting" in cluster.run("status").stdout, "node-3 is starting")
        cluster.do("stop", 2)
        held.unlink()
    assert add.returncode == 0
