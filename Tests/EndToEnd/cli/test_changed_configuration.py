"""Commands that start nodes after an edit of cluster.yaml, which the running daemon does not read again."""

from __future__ import annotations

import json
import os

import pytest

NOTE = "cluster.yaml has changed since the cluster was started, and the nodes keep the old settings"
EDIT = "worker: {env: {WORD: later}}\n"


def append(cluster, text: str) -> None:
    with (cluster.directory / "cluster.yaml").open("a") as file:
        file.write(text)


@pytest.mark.parametrize("command", ["up", "add", "start 2", "restart 1", "restart all --rolling", "restart 1 --json"])
def test_each_start_says_once_that_the_edit_has_no_effect(mesh, command):
    mesh.do("stop", 2)
    append(mesh, EDIT)
    result = mesh.run(*command.split())
    assert result.returncode == 0 and result.stderr.count(NOTE) == 1


def test_programs_are_told_and_the_advice_works(mesh):
    append(mesh, EDIT)
    assert mesh.status()["unapplied_configuration"] == "cluster.yaml"
    assert json.loads(mesh.do("restart", 1, "--json", "--quiet"))["unapplied_configuration"] == "cluster.yaml"
    mesh.do("down", "--keep")
    mesh.do("up")
    assert mesh.status()["unapplied_configuration"] is None


def test_the_settings_count_and_not_the_time_of_the_file(mesh):
    file = mesh.directory / "cluster.yaml"
    append(mesh, "# a comment\n")
    assert NOTE not in mesh.run("restart", 1).stderr
    before = file.read_text()
    for edit in (EDIT, "nodes: [\n"):
        file.write_text(before + edit)
        os.utime(file, (0, 0))
        assert NOTE in mesh.run("restart", 1).stderr
    file.write_text(before)
    assert NOTE not in mesh.run("up").stderr
    file.unlink()
    assert NOTE in mesh.run("restart", 1).stderr
