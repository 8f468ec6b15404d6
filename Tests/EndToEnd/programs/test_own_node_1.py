"""A node-1 that the user has written: it runs in its place, and the others are its clones."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster import REPOSITORY, Cluster
from eventually import eventually
from examples import ENVIRONMENT, require


@pytest.fixture
def course(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> Cluster:
    """A folder as the course leaves it: node-1 with a program, and no cluster.yaml."""
    require("node")
    monkeypatch.setenv("NODE_PATH", ENVIRONMENT["NODE_PATH"])
    (cluster.directory / "cluster.yaml").unlink()
    folder = cluster.folder(1)
    folder.mkdir()
    shutil.copy(REPOSITORY / "Examples/node-js/node.js", folder / "index.js")
    (folder / ".env").write_text(f"MY_PUBLIC_KEY=04ab\nPORT = {cluster.port(1)}\n")
    (folder / "known-peers.json").write_text(json.dumps([cluster.address(1), cluster.address(3)]))
    (folder / "transactions.json").write_text('[{"old":1}]')
    (folder / "lib").mkdir()
    (folder / "lib" / "own.txt").write_text("mine")
    return cluster


def files(folder: Path) -> dict[str, bytes]:
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_node_1_runs_in_its_place_and_the_others_are_clones(course: Cluster) -> None:
    before = files(course.folder(1))
    course.do("up", 3)
    status = course.status()
    assert status["mesh"]["formed"] and [node["port"] for node in status["nodes"]] == [course.port(n) for n in (1, 2, 3)]
    assert Path(os.readlink(f"/proc/{course.node(1)['pid']}/cwd")) == course.folder(1)
    for number in (2, 3):
        clone = files(course.folder(number))
        settings = f"MY_PUBLIC_KEY=04ab\nPORT={course.port(number)}\n".encode()
        assert {name: clone[name] for name in before} == before | {".env": settings}
    course.do("add")
    assert (course.folder(4) / "index.js").exists()
    course.do("remove", 2)
    course.do("down")
    assert course.leftovers() == ["node-1"]
    assert files(course.folder(1)) == before


@pytest.mark.guards_data
def test_what_node_1_has_stored_stays(course: Cluster) -> None:
    course.do("up", 2)
    course.do("send", '{"new":1}')
    course.do("wait", "--converged", "--timeout", "20s")
    course.do("down")
    assert json.loads((course.folder(1) / "transactions.json").read_text()) == [{"old": 1}, {"new": 1}]


@pytest.mark.guards_data
def test_removing_node_1_leaves_its_folder_and_add_takes_it_back(course: Cluster) -> None:
    before = files(course.folder(1))
    course.do("up", 2)
    course.do("remove", 1)
    assert files(course.folder(1)) == before
    course.do("add")
    assert [node["name"] for node in course.status()["nodes"]] == ["node-1", "node-2"]


@pytest.mark.guards_data
def test_a_killed_daemon_leaves_node_1_to_the_next(course: Cluster) -> None:
    course.do("up", 2)
    pids = course.pids()
    os.kill(course.status()["supervisor"]["pid"], signal.SIGKILL)
    course.do("up", 2)
    assert course.pids() == pids
    course.do("down")
    assert course.leftovers() == ["node-1"]


def test_cluster_yaml_says_the_same_in_words(course: Cluster) -> None:
    (course.folder(1) / "index.js").rename(course.folder(1) / "peer.js")
    result = course.run("up", 2)
    assert result.returncode == 1 and "template: node-1" in result.stderr and "index.js, index.mjs" in result.stderr
    (course.directory / "cluster.yaml").write_text("template: node-1\n")
    result = course.run("up", 2)
    assert result.returncode == 4 and "worker: {command: [" in result.stderr
    (course.directory / "cluster.yaml").write_text("template: node-1\nworker: {command: [node, peer.js]}\n")
    course.do("up", 2)
    course.do("down")
    assert course.leftovers() == ["node-1"]


@pytest.mark.guards_data
def test_a_restart_takes_over_what_was_edited_and_names_it(course: Cluster) -> None:
    course.do("up", 3)
    (course.folder(1) / "lib" / "own.txt").write_text("new")
    (course.folder(3) / "lib" / "own.txt").write_text("edited in the clone")
    result = course.run("restart", "all")
    assert "restarted node-1, node-2 and node-3; started node-2 with your changes to lib/own.txt\n" in result.stderr
    assert (course.folder(2) / "lib" / "own.txt").read_text() == "new"
    assert (course.folder(3) / "lib" / "own.txt").read_text() == "edited in the clone"
    assert "your changes to" not in course.run("restart", "all").stderr


def test_a_program_with_a_fixed_port_is_told_so(course: Cluster) -> None:
    program = course.folder(1) / "index.js"
    wrong = course.outsider_port()
    right = program.read_text()
    program.write_text(right.replace("Number(process.env.PORT)", str(wrong)))
    remark = f"listens on {wrong}, not on its PORT {course.port(1)}"
    result = course.run("up", 1, "--timeout", "6s")
    assert result.returncode == 5
    assert result.stderr.splitlines()[1].startswith(f"node-1: {remark}. Make the program listen on "), "it is said while the command waits"
    assert f"node-1 is starting: {remark}\n" in result.stderr and "environment variable PORT" in result.stderr
    assert (course.node(1)["reason"], remark in course.do("status")) == (remark, True)
    assert f"node-1: {remark}" in course.run("restart", 1, "--timeout", "6s").stderr
    program.write_text(right)
    course.do("restart", 1)
    assert course.node(1)["reason"] is None


def test_a_changed_configuration_replaces_the_old_crash(course: Cluster) -> None:
    config = course.directory / "cluster.yaml"
    limit = "restart: {backoff: {initial: 10ms, max: 50ms}, limit: {count: 2, within: 30s}}\n"
    config.write_text(f"template: node-1\nworker: {{command: [node, indx.js]}}\n{limit}")
    assert "Cannot find module" in course.run("up", 2).stderr
    config.write_text("template: node-1\nworker: {command: [node, index.js]}\n")
    result = course.run("up", 2)
    assert result.returncode == 0 and "Cannot find module" not in result.stdout + result.stderr


@contextmanager
def watching(cluster: Cluster, log: Path) -> Iterator[Callable[[str, int], None]]:
    """Runs `up 3 --watch`; yields a function that waits until its output has a text that often."""
    with log.open("wb") as output:
        process = subprocess.Popen(cluster.command("up", 3, "--watch"), stdout=output, stderr=subprocess.STDOUT)

    def expect(text: str, times: int = 1) -> None:
        eventually(lambda: log.read_text(errors="replace").count(text) >= times, f"{times} times: {text}", 20)

    try:
        yield expect
        process.send_signal(signal.SIGINT)
        assert process.wait(timeout=20) == 0
    finally:
        process.kill()
        process.wait()


def test_a_saved_program_runs_in_every_node_at_once(course: Cluster, tmp_path: Path) -> None:
    program = course.folder(1) / "index.js"
    right = program.read_text()
    mended = right + "\nconsole.log('third version');\n"
    with watching(course, tmp_path / "output") as expect:
        expect("formed a mesh of 3 nodes")
        program.write_text(right + "\nconsole.log('second version');\n")
        expect("restarted node-1 to node-3 because of changes to index.js")
        expect("second version", 3)
        expect("formed a mesh of 3 nodes", 2)
        program.write_text("this is no JavaScript")
        expect("SyntaxError")
        expect("restarted node-1 to node-3 because of changes to index.js", 2)
        # A node that restarts after a crash may load the mended file before the watch sees it, and then needs no update.
        program.write_text(mended)
        expect("third version", 3)
        expect("formed a mesh of 3 nodes", 3)
        course.do("send", '{"new":1}')
        course.do("wait", "--converged", "--timeout", "20s")
        assert (tmp_path / "output").read_text().count("second version") == 3
    assert (course.folder(2) / "index.js").read_text() == mended
