"""`health.ready` goes on running after a node has become ready."""

import time
from collections.abc import Callable

from cluster import Cluster
from eventually import eventually

# The command is repeated after five seconds.
REST_SECONDS = 5
CHECK = 'ready: "echo >> runs; if [ -e broken ]; then echo no quorum; exit 1; fi"'


def start(new_cluster: Callable[..., Cluster], *sections: str) -> Cluster:
    """Starts one node for each `health` section."""
    roles = "".join(
        f"  r{index}: {{command: sleep 600, health: {{{CHECK}, {keys}}}}}\n" for index, keys in enumerate(sections)
    )
    cluster = new_cluster("template: none\nmesh: {links: none}\nroles:\n" + roles)
    cluster.do("up")
    return cluster


def runs(cluster: Cluster, number: int) -> int:
    return len((cluster.folder(number) / "runs").read_text())


def test_a_failing_command_is_shown_and_kills_only_after_a_changed_timeout(new_cluster: Callable[..., Cluster]) -> None:
    cluster = start(new_cluster, "check: auto, interval: 1s, timeout: 5s, startup: 30s", "timeout: 1s", "check: none")
    pids = cluster.pids()
    for number in (1, 2, 3):
        (cluster.folder(number) / "broken").touch()
    eventually(lambda: "so the supervisor has not killed it" in (cluster.node(1)["reason"] or ""), "it is overdue", 30)
    node = cluster.node(1)
    assert node["state"] == "unready" and "unhealthy" in node["reason"] and "no quorum" in node["reason"]
    assert "unhealthy" in cluster.run("status").stdout
    eventually(lambda: cluster.node(2)["restarts"] > 0, "the second node is killed")
    assert (cluster.node(3)["state"], runs(cluster, 3)) == ("ready", 1)

    (cluster.folder(1) / "broken").unlink()
    eventually(lambda: cluster.node(1)["state"] == "ready", "the node has recovered")
    assert (cluster.node(1)["pid"], cluster.node(1)["reason"]) == (pids[0], None)


def test_a_healthy_node_is_seldom_checked_and_a_paused_one_never(new_cluster: Callable[..., Cluster]) -> None:
    cluster = start(new_cluster, "interval: 1s", "timeout: 1s")
    cluster.do("pause", 1)
    before = runs(cluster, 1)
    began = time.monotonic()
    eventually(lambda: runs(cluster, 2) >= 3, "the command has run twice more", 30)
    assert time.monotonic() - began > REST_SECONDS
    assert runs(cluster, 1) == before and cluster.restarts() == 0
