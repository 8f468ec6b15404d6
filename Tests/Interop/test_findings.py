"""What the supervisor finds out about a program from its connections and messages."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from browser import CHROMIUM
from cluster import REPOSITORY, Cluster
from eventually import eventually
from examples import ENVIRONMENT, require
from tab import tab

RIGHT = (REPOSITORY / "Examples/node-js/node.js").read_text()
OLD_POOL = [{"old": 1}]


def changed(*replacements: tuple[str, str]) -> str:
    program = RIGHT
    for old, new in replacements:
        assert old in program
        program = program.replace(old, new)
    return program


#: Takes every copy of a transaction for a new one, except those that it had at its start.
LOOPING = changed(("pool.set(key, data)", "pool.set(pool.size, data)"))


@pytest.fixture
def lab(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> Cluster:
    """A node-1 of the user's own that lacks only its program."""
    require("node")
    monkeypatch.setenv("NODE_PATH", ENVIRONMENT["NODE_PATH"])
    (cluster.directory / "cluster.yaml").unlink()
    folder = cluster.folder(1)
    folder.mkdir()
    (folder / ".env").write_text(f"PORT={cluster.port(1)}\n")
    (folder / "known-peers.json").write_text(json.dumps([cluster.address(1), cluster.address(3)]))
    (folder / "transactions.json").write_text(json.dumps(OLD_POOL))
    return cluster


def up(lab: Cluster, program: str) -> str:
    """Starts three nodes, and returns what `up` remarks."""
    (lab.folder(1) / "index.js").write_text(program)
    result = lab.run("up", 3)
    assert result.returncode == 0, result.stderr
    return result.stderr


def notes_with(cluster: Cluster, words: str) -> str:
    def found() -> str | None:
        notes = "\n".join(cluster.status()["notes"])
        return notes if words in notes else None

    return eventually(found, f"the status says: {words}")


def start_loop(lab: Cluster) -> str:
    up(lab, LOOPING)
    lab.do("send", '{"new":1}')
    return notes_with(lab, "endless loop: node-1, node-2 and node-3")


def test_a_loop_is_named_and_slowed_and_the_pools_come_back(lab: Cluster) -> None:
    notes = start_loop(lab)
    assert "supervisor check --only 20" in notes and "supervisor restore" in notes
    assert "endless loop" in lab.do("events")
    eventually(lambda: "delayed 500 ms" in lab.do("messages", "-n", 20), "copies wait")
    assert len(lab.pool(1)) > 2 and lab.restarts() == 0
    (lab.folder(1) / "index.js").write_text(RIGHT)
    lab.do("restore")
    lab.wait_until_converged()
    assert [lab.pool(number) for number in (1, 2, 3)] == [OLD_POOL] * 3
    assert lab.status()["notes"] == []
    assert "nothing to restore" in lab.run("restore").stderr
    lab.do("down")
    assert lab.leftovers() == ["node-1"]


def test_an_emptied_pool_of_node_1_comes_back_after_down(lab: Cluster) -> None:
    start_loop(lab)
    lab.do("down")
    (lab.folder(1) / "transactions.json").write_text("")
    lab.do("restore")
    assert lab.pool(1) == OLD_POOL


@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here")
def test_the_page_names_a_loop(lab: Cluster, tmp_path: Path) -> None:
    start_loop(lab)
    with tab(tmp_path / "profile") as page:
        page.open(lab.do("ui").strip())
        page.wait("document.getElementById('findings')?.innerText.includes('endless loop')")
