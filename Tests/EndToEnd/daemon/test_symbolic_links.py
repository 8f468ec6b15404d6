"""Symbolic links where the supervisor writes: with them somebody else would choose what it writes to, or ends."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from cluster import Cluster

pytestmark = pytest.mark.guards_data


@pytest.mark.parametrize(
    "name", ["lock", "state.json", "events.jsonl", "daemon.log", "control.sock", "node-1.new", "node-1.old"]
)
def test_none_in_the_state_folder_is_followed(cluster: Cluster, tmp_path: Path, name: str) -> None:
    victim = tmp_path / "victim"
    victim.write_text("mine")
    state = cluster.directory / ".supervisor"
    state.mkdir()
    (state / name).symlink_to(victim)
    for verb in ("up", "down"):
        result = cluster.run(verb)
        assert result.returncode != 0
        assert f"{state / name} is a symbolic link" in result.stderr
    assert victim.read_text() == "mine"
    assert os.listdir(state) == [name]


def test_none_leads_to_another_cluster(mesh: Cluster, tmp_path: Path) -> None:
    trap = Cluster(tmp_path / "trap")
    link = trap.directory / ".supervisor"
    link.symlink_to(mesh.directory / ".supervisor")
    assert f"{link} is a symbolic link" in trap.run("down").stderr
    link.unlink()
    link.mkdir()
    (link / "control.sock").symlink_to(mesh.directory / ".supervisor/control.sock")
    assert f"{link / 'control.sock'} is a symbolic link" in trap.run("down").stderr
    assert len(mesh.pids()) == 3


def test_a_nodes_log_is_not_written_through_one(mesh: Cluster, tmp_path: Path) -> None:
    victim = tmp_path / "victim"
    victim.write_text("mine")
    mesh.do("stop", "2")
    log = mesh.folder(2) / "node.log"
    log.unlink()
    log.symlink_to(victim)
    result = mesh.run("start", "2")
    assert result.returncode != 0 and f"{log}, which is a symbolic link" in result.stderr
    assert victim.read_text() == "mine"
