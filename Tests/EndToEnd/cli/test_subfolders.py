"""Commands in a subfolder of a project, and what a project keeps out of git."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from cluster import SUPERVISOR, Cluster


def typed(folder: Path, command: str, **variables: str) -> subprocess.CompletedProcess[str]:
    folder.mkdir(parents=True, exist_ok=True)
    return subprocess.run(
        [SUPERVISOR, *command.split()], cwd=folder, env=os.environ | variables, capture_output=True, text=True, timeout=60
    )


def test_verbs_that_only_look_find_the_project(mesh: Cluster) -> None:
    for command in ["status", "logs", "events", "messages", "wait", "ui", "config", "record run.html"]:
        result = typed(mesh.directory / "src/deep", command)
        assert result.returncode == 0, (command, result.stderr)
    assert "node-3" in typed(mesh.folder(1) / "data", "status").stdout
    assert f"base_port: {mesh.base_port}" in typed(mesh.directory / "src", "config").stdout


def test_other_verbs_name_the_project_and_leave_it_alone(mesh: Cluster) -> None:
    before = mesh.pids()
    for command in ["down", "down --keep", "stop 1", "kill 2", "remove 3", "add", "partition 1 2,3", "send {}", "exec 1 true"]:
        result = typed(mesh.directory / "src/deep", command)
        assert result.returncode == 3 and "up 3" not in result.stderr, (command, result.stderr)
        assert f"type: supervisor -C ../.. {command.split()[0]}" in result.stderr, (command, result.stderr)
    assert mesh.pids() == before


def test_a_named_directory_and_the_copy_of_run_come_first(mesh: Cluster, tmp_path: Path) -> None:
    source = mesh.directory / "src"
    result = typed(source, "-C . status")
    assert result.returncode == 3 and f"supervisor -C {mesh.directory} status" in result.stderr
    result = typed(source, "status", SUPERVISOR_CLUSTER=str(tmp_path))
    assert result.returncode == 3 and str(mesh.directory) not in result.stderr


def test_the_advice_starts_the_project(cluster: Cluster) -> None:
    for command in ["status", "logs"]:
        result = typed(cluster.directory / "templates/node", command)
        assert result.returncode == 3 and result.stderr.endswith("Start the cluster with: supervisor -C ../.. up\n")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file away")
def test_another_user_s_project_is_only_named(mesh: Cluster) -> None:
    os.chown(mesh.directory / "cluster.yaml", 65534, 65534)
    result = typed(mesh.directory / "src", "status")
    assert (result.returncode, result.stdout) == (3, "") and "Another user's cluster" in result.stderr


def test_up_and_run_say_what_lies_above(cluster: Cluster) -> None:
    tests = cluster.directory / "tests"
    note = f"{cluster.directory}/cluster.yaml is in a parent folder, and is not used"
    result = typed(tests, "run 1 -- true")
    assert result.returncode == 0 and f"{note}. To use it, type: supervisor -C .. run 1 -- true" in result.stderr
    try:
        assert note in typed(tests, "up 1 --no-wait").stderr
        assert f'"{tests}/node-1"' in typed(tests, "status --json").stdout
    finally:
        typed(tests, "down")
    (tests / "cluster.yaml").write_text("nodes: 1\n")
    assert "above" not in typed(tests, "run -- true").stderr


def test_the_advice_of_init_keeps_a_running_cluster_out_of_git(cluster: Cluster) -> None:
    def untracked() -> str:
        return subprocess.check_output(["git", "status", "--porcelain"], cwd=cluster.directory, text=True)

    (cluster.directory / "cluster.yaml").unlink()
    [patterns] = [line.partition(": ")[2] for line in cluster.run("init").stderr.splitlines() if ".gitignore" in line]
    (cluster.directory / ".gitignore").write_text("\n".join(patterns.split()))
    (cluster.directory / "cluster.yaml").write_text(f"base_port: {cluster.base_port}\n")
    subprocess.run(["git", "init", "-q"], cwd=cluster.directory, check=True)
    before = untracked()
    cluster.do("up", 1)
    assert untracked() == before
    cluster.do("down")
    assert not (cluster.directory / ".supervisor").exists()
