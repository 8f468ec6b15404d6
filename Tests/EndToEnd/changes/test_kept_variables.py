"""A cluster keeps the variables with which it was started, and no node starts without one that it needs."""

import os
import signal
import stat
from collections.abc import Callable

import pytest
from cluster import Cluster
from eventually import eventually

WRONG_CONFIGURATION = 4
PASSWORD = "tr0ub4dor-x7Kq"
CONFIG = """
nodes: 1
template: none
mesh: {links: none}
health: {check: none}
worker:
  command: sleep 600
  env: {STORE: "${LAB_STORE:-scratch}", PASSWORD: "${LAB_PASSWORD}"}
"""


@pytest.fixture
def started(new_cluster: Callable[..., Cluster], monkeypatch: pytest.MonkeyPatch) -> Cluster:
    """A cluster that was started in a shell with variables that the test lacks."""
    cluster = new_cluster(CONFIG)
    with monkeypatch.context() as shell:
        for name, value in {"LAB_STORE": "real", "LAB_PASSWORD": PASSWORD, "LAB_OTHER": "unnamed"}.items():
            shell.setenv(name, value)
        cluster.do("up")
    return cluster


def values(cluster: Cluster, number: int = 1) -> list[str]:
    return cluster.do("exec", number, "printenv", "STORE", "PASSWORD").split()


def test_an_unset_variable_starts_nothing(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster(CONFIG)
    result = cluster.run("up")
    assert result.returncode == WRONG_CONFIGURATION and "LAB_PASSWORD" in result.stderr
    assert not cluster.folder(1).exists()


def test_every_command_keeps_the_values(started: Cluster) -> None:
    for command in (["up", "--update"], ["restart", "all", "--update"], ["add"], ["status"], ["logs"]):
        started.do(*command)
        assert values(started) == ["real", PASSWORD]
    assert values(started, 2) == ["real", PASSWORD]
    assert started.do("exec", 1, "printenv", "LAB_OTHER") == "unnamed\n"


@pytest.mark.parametrize(("value", "expected"), [("other", "other"), ("", "scratch")])
def test_a_shell_that_sets_a_variable_wins(
    started: Cluster, monkeypatch: pytest.MonkeyPatch, value: str, expected: str
) -> None:
    with monkeypatch.context() as shell:
        shell.setenv("LAB_STORE", value)
        started.do("up", "--update")
    started.do("down", "--keep")
    started.do("up")
    assert values(started) == [expected, PASSWORD]


def test_the_values_outlive_a_daemon_that_only_stops_the_nodes(started: Cluster) -> None:
    os.kill(started.status()["supervisor"]["pid"], signal.SIGKILL)
    eventually(lambda: started.run("status").returncode != 0, "the daemon is gone")
    file = started.directory / "cluster.yaml"
    text = file.read_text()
    file.write_text("nodes: [")
    started.do("down", "--keep")
    file.write_text(text)
    started.do("up")
    assert values(started) == ["real", PASSWORD]


def test_undelete_brings_the_values_back_and_a_new_cluster_has_none(started: Cluster) -> None:
    (started.folder(1) / "data").write_text("rows")
    started.do("down")
    assert started.run("up").returncode == WRONG_CONFIGURATION
    started.do("undelete")
    assert values(started) == ["real", PASSWORD]


def test_kept_values_are_private(started: Cluster) -> None:
    started.do("down", "--keep")
    shown = started.do("config")
    assert "STORE: real" in shown and PASSWORD not in shown
    state = started.directory / ".supervisor/state.json"
    assert stat.S_IMODE(state.stat().st_mode) == 0o600 and "unnamed" not in state.read_text()


def test_a_temporary_cluster_does_not_get_them(started: Cluster) -> None:
    result = started.run("run", "--", "true")
    assert result.returncode == WRONG_CONFIGURATION and "LAB_PASSWORD" in result.stderr


def test_only_your_own_program_inherits_the_names_of_built_in_settings(
    new_cluster: Callable[..., Cluster], monkeypatch: pytest.MonkeyPatch
) -> None:
    shell = {"BIND": "127.0.0.1", "LOG_LEVEL": "debug", "KNOWN_PEERS": "a,b", "TOPOLOGY": "ring"}
    for name, value in {**shell, "PORT": "1"}.items():
        monkeypatch.setenv(name, value)
    roles = "roles: {own: {command: sleep 600, health: {check: none}}, peer: {command: [node-worker]}}\n"
    cluster = new_cluster("mesh: {links: none}\n" + roles)
    result = cluster.run("up")
    assert result.returncode == 0 and [name for name in shell if name in result.stderr] == []
    assert cluster.do("exec", "own", "printenv", *shell, "PORT").split() == [*shell.values(), str(cluster.port(1))]
    assert cluster.run("exec", "peer", "printenv", "BIND").returncode == 1
