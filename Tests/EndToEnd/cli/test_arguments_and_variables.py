"""What people type: numbers and ranges of nodes, variables in cluster.yaml, a node that stays dead for a while."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from cluster import Cluster
from eventually import eventually

WRONG_USAGE, WRONG_CONFIGURATION = 2, 4


def states(cluster: Cluster) -> list[str]:
    return [node["state"] for node in cluster.status()["nodes"]]


def test_version_is_an_option_too(cluster: Cluster) -> None:
    assert cluster.do("--version") == cluster.do("version") == cluster.do("-v")


def test_nodes_are_counted_and_named_in_several_ways(cluster: Cluster) -> None:
    cluster.do("up", "--nodes", 4)
    assert len(cluster.status()["nodes"]) == 4
    assert cluster.run("up", 5, "--nodes", 4).returncode == WRONG_USAGE
    assert "1,2 | 3,4" in cluster.run("partition", "1-2", "3-4").stderr
    cluster.do("heal")
    cluster.do("stop", "2-3")
    assert states(cluster) == ["ready", "stopped", "stopped", "ready"]
    cluster.do("remove", "node-2..node-4")
    assert len(cluster.status()["nodes"]) == 1


class TestVariables:
    @pytest.fixture
    def configured(self, new_cluster: Callable[..., Cluster]) -> Cluster:
        return new_cluster("nodes: ${LAB_NODES}\nworker: {env: {LOG_LEVEL: \"${LAB_LEVEL:-warn}\"}}\n")

    def test_they_come_from_the_environment_of_up(self, configured: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("LAB_NODES", "2")
        configured.do("up")
        assert len(configured.status()["nodes"]) == 2

    def test_a_missing_one_is_an_error_with_its_place(self, configured: Cluster) -> None:
        result = configured.run("up")
        assert result.returncode == WRONG_CONFIGURATION
        assert "cluster.yaml:2:8: the variable LAB_NODES is not set" in result.stderr


def test_a_misspelt_file_is_refused_while_the_cluster_runs(cluster: Cluster) -> None:
    (cluster.directory / "cluster.yaml").rename(cluster.directory / "own.yaml")
    cluster.do("up", 1, "--file", "own.yaml")
    for verb in (["up"], ["add"], ["restart", "all"], ["down"]):
        result = cluster.run(*verb, "--file", "onw.yaml")
        assert result.returncode == WRONG_USAGE and "onw.yaml does not exist" in result.stderr
        assert "down --keep" not in result.stderr
    (cluster.directory / "own.yaml").unlink()
    cluster.do("down", "--file", "own.yaml")


class TestKillForAWhile:
    def test_the_node_stays_dead_until_somebody_starts_it(self, mesh: Cluster) -> None:
        for command in (["start", 2], ["up"]):
            mesh.do("kill", 2, "--for", "1h")
            node = mesh.node(2)
            assert (node["state"], node["pid"]) == ("backoff", None)
            assert 3_000 < node["next_restart_seconds"] <= 3_600
            assert "next try in" in mesh.do("status")
            eventually(lambda: mesh.status()["mesh"]["links"] == 1, "the others have noticed")
            mesh.do(*command)
            mesh.wait_until_converged()

    def test_it_comes_back_when_the_time_is_over(self, mesh: Cluster) -> None:
        before = mesh.node(2)["pid"]
        mesh.do("kill", 2, "--for", "1h")
        mesh.do("kill", 2, "--for", "10ms")
        mesh.wait_until_converged()
        node = mesh.node(2)
        assert node["pid"] != before
        assert node["restarts"] == 1

    def test_times_have_a_limit(self, mesh: Cluster) -> None:
        assert mesh.run("kill", 2, "--for", "25h").returncode == WRONG_USAGE
        assert mesh.run("kill", 2, "--for", "soon").returncode == WRONG_USAGE
