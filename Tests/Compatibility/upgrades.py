"""The tests of the script `upgrade`. They need old executables, so this file has a name that pytest does not collect."""

import json
import os
import shutil
from contextlib import closing
from pathlib import Path

import pytest

from cluster import REPOSITORY, SUPERVISOR
from eventually import eventually
from installation import Installation

OLD, NEW = Path(os.environ["OLD_EXECUTABLES"]), SUPERVISOR.parent
POOL = [{"number": number} for number in range(10_000)]
OWN_PROGRAM = "worker: {command: [node, node.js], env: {NODE_PATH: /usr/share/nodejs}}\nmesh: {known_peers: [1, 2, 3]}"


@pytest.fixture(params=["full", "partial"])
def mesh(request, tmp_path):
    """Three built-in nodes of the old release that hold the pool."""
    with closing(Installation(tmp_path, OLD, f"mesh: {{topology: {request.param}}}")) as cluster:
        cluster.do("up")
        cluster.do("send", "-", stdin="\n".join(map(json.dumps, POOL)))
        cluster.eventually_all_store(POOL)
        yield cluster
        cluster.do("down")
        assert cluster.leftovers() == []


@pytest.fixture
def programs(tmp_path):
    """Three programs of a user's own under the old release, each with the pool in its folder."""
    with closing(Installation(tmp_path, OLD, OWN_PROGRAM)) as cluster:
        template = cluster.directory / "templates/node"
        shutil.copytree(REPOSITORY / "templates/node", template)
        shutil.copy(REPOSITORY / "Tests/Support/programs/node.js", template)
        (template / "transactions.json").write_text(json.dumps(POOL))
        cluster.do("up")
        yield cluster
        cluster.do("down")
        assert cluster.leftovers() == []


def run(cluster, *commands):
    for command in commands:
        cluster.do(*command.split(), timeout=40)


def assert_faults_work(cluster):
    run(cluster, "partition 1,2 3")
    eventually(lambda: not cluster.node(3)["peers"], "node-3 is cut off")
    run(cluster, "link 1 2 --delay 1ms", "heal", "wait --formed")


def assert_pool_is_whole_and_grows(cluster):
    news = [{"from": number} for number in (1, 2, 3)]
    for data in news:
        cluster.do("send", "--node", data["from"], json.dumps(data))
    cluster.wait_until_converged()
    cluster.eventually_all_store(POOL + news)


def assert_up_replaces_only_the_daemon(cluster):
    daemon, pids = cluster.daemon(), cluster.pids()
    cluster.do("up")
    assert cluster.daemon() != daemon
    assert cluster.status()["supervisor"]["version"] == json.loads(cluster.do("version", "--json"))["version"]
    cluster.do("up", "--update")
    assert cluster.pids() == pids


def test_kept_cluster(mesh):
    mesh.do("down", "--keep")
    mesh.install(NEW)
    mesh.do("up")
    assert_pool_is_whole_and_grows(mesh)


def test_killed_daemon(mesh):
    pids = mesh.pids()
    mesh.kill_daemon()
    mesh.install(NEW)
    mesh.do("up")
    assert_faults_work(mesh)
    assert_pool_is_whole_and_grows(mesh)
    assert mesh.pids() == pids


def test_old_daemon_serves_the_old_verbs(mesh):
    daemon = mesh.daemon()
    mesh.install(NEW)
    run(mesh, "status", "logs", "events", "add", "remove 4", "pause 1", "resume 1", "stop 2", "start 2")
    run(mesh, "restart 2 --rolling", "kill 2", "wait --formed")
    assert_faults_work(mesh)
    assert_pool_is_whole_and_grows(mesh)
    run(mesh, "bench broadcast --seconds 1 --rate 10")
    assert mesh.daemon() == daemon


def test_new_daemon_takes_over_old_and_new_nodes(mesh):
    mesh.install(NEW)
    run(mesh, "restart 2", "wait --formed")
    assert_up_replaces_only_the_daemon(mesh)
    run(mesh, "add")
    assert [os.readlink(f"/proc/{pid}/exe").endswith("(deleted)") for pid in mesh.pids()] == [True, False, True, False]
    assert_pool_is_whole_and_grows(mesh)
    run(mesh, "remove 4")
    assert_faults_work(mesh)
    assert mesh.restarts() == 0


def test_running_programs(programs):
    has_wire = programs.run("help", "messages").returncode == 0
    programs.install(NEW)
    run(programs, "kill 2", "wait --formed")
    if has_wire:
        assert_faults_work(programs)
    assert_up_replaces_only_the_daemon(programs)
    run(programs, "kill 3", "wait --formed")
    if not has_wire:
        run(programs, "down --keep", "up")
    assert_faults_work(programs)
    programs.eventually_all_store(POOL)
