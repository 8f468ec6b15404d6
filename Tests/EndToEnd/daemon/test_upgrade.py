"""What a command does with a compatible daemon of another version, and what has to survive a restart."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import urllib.request

import pytest

from cluster import SUPPORT, Cluster
from control import Control


@pytest.fixture
def old_daemon(mesh):
    """Puts a daemon of another version, started with a variable, in the place of the mesh's."""
    status = mesh.status()
    os.kill(status["supervisor"]["pid"], signal.SIGKILL)
    command = [sys.executable, SUPPORT / "programs/old_daemon.py"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, cwd=mesh.directory, env={**os.environ, "LAB": "lab"}, **pipes) as daemon:
        try:
            json.dump(status, daemon.stdin)
            daemon.stdin.close()
            assert daemon.stdout.readline() == "ready\n"
            yield daemon
        finally:
            daemon.kill()


def configure(cluster: Cluster, text: str) -> None:
    (cluster.directory / "cluster.yaml").write_text(f"base_port: {cluster.base_port}\n{text}\n")


def test_up_replaces_another_version_and_keeps_its_nodes_and_variables(mesh, old_daemon):
    pids = mesh.pids()
    configure(mesh, "name: ${LAB}")
    up = mesh.run("up")
    assert up.returncode == 0 and "replaced the daemon of version 0.0.1" in up.stderr, up.stderr
    assert old_daemon.wait(timeout=20) == -signal.SIGKILL
    assert (mesh.pids(), mesh.status()["name"]) == (pids, "lab")


def test_the_old_daemon_stays_if_the_new_one_could_not_start(mesh, old_daemon):
    configure(mesh, "nodes: many")
    assert mesh.run("up").returncode == 4
    assert mesh.status()["supervisor"]["pid"] == old_daemon.pid


def test_programs_that_were_started_unobserved_say_so_instead_of_ignoring_faults(new_cluster):
    program = "health: {check: none}\nmesh: {links: none}\nworker: {command: [sleep, '600']}"
    cluster = new_cluster(f"wire: off\n{program}")
    cluster.do("up", 2)
    os.kill(cluster.status()["supervisor"]["pid"], signal.SIGKILL)
    configure(cluster, program)
    cluster.do("up", 2)
    result = cluster.run("partition", 1, 2)
    assert result.returncode == 1 and "down --keep && supervisor" in result.stderr


def test_a_page_leaves_its_port_to_the_node_of_a_neighbour(cluster, new_cluster):
    above = new_cluster(name="above", base_port=cluster.port(2))
    above.do("up", 1)
    address, key = above.do("ui").split("#")
    assert address == f"http://localhost:{cluster.port(2)}/"
    cluster.do("up", 2)
    new_address, new_key = above.do("ui").split("#")
    assert new_address != address and new_key != key
    with urllib.request.urlopen(new_address) as page:
        assert b"<html" in page.read()


def test_a_deep_cluster_outlives_its_short_socket_and_is_not_its_copy(new_cluster):
    deep = new_cluster(name="d" * 120)
    deep.do("up", 1)
    copy = new_cluster(name="c" * 120)
    shutil.copytree(deep.directory, copy.directory, True, shutil.ignore_patterns("supervisor-*"), dirs_exist_ok=True)
    copy.do("down")
    with Control(deep.directory) as control:
        control.path = control.path.readlink()
        assert control.status()["nodes"][0]["state"] == "ready"
        control.path.unlink()
    deep.do("restart", 1)


@pytest.mark.guards_data
def test_a_changed_template_is_named_and_copied_only_on_request(own_program):
    cluster = own_program("nodes: 1", {"conf": "one"})
    cluster.do("up")
    source, copy = cluster.directory / "template/conf", cluster.folder(1) / "conf"
    for words in ["restart 1", "restart all --rolling", "start 1", "up"]:
        before = copy.read_text()
        source.write_text(words)
        cluster.do("stop", 1)
        assert "node-1 is out of date because of changes to `conf`" in cluster.run(*words.split()).stderr
        assert copy.read_text() == before
        cluster.do("stop", 1)
        assert "with your changes to `conf`" in cluster.run(*words.split(), "--update").stderr
        assert copy.read_text() == words


@pytest.mark.guards_data
def test_bad_lines_of_any_size_cost_only_themselves(mesh):
    lines = [json.dumps({"i": number}) for number in range(3000)]
    bad = {2: "{,}", 700: "[]", 1500: json.dumps({"a": '"' * 400_000}), 1501: "x" * 3_000_000}
    for number, text in bad.items():
        lines[number - 1] = text
    result = subprocess.run(mesh.command("send", "-"), input="\r\n".join(lines).encode("utf-16"), capture_output=True)
    assert (result.returncode, len(set(result.stdout.split()))) == (6, 2996)
    assert all(f"line {number}: ".encode() in result.stderr for number in bad)
    assert [data["i"] for data in mesh.pool(1)] == [number for number in range(3000) if number + 1 not in bad]
