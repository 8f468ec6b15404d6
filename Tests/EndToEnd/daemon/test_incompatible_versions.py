"""A cluster of an incompatible version is left unchanged, until `down` stops it.

A stand-in plays the daemon. `.ci/long upgrade` repeats this with the executables of the last release.
"""

import json
import os
import shutil
import subprocess
import sys
from contextlib import contextmanager

import pytest
from cluster import SUPERVISOR, SUPPORT
from eventually import eventually
from processes import kill_and_wait

pytestmark = pytest.mark.guards_data

STEP = "down --keep && supervisor"
SLOW_SERVER = """\
trap 'sleep 0.3; python3 -c "import socket; socket.create_server((\\"localhost\\", 0))" && touch saved; exit' TERM
touch trapped
sleep 600 & wait
"""


def orphan(cluster):
    """Kills the daemon, and marks its nodes as those of another build."""
    status = cluster.status()
    path = cluster.directory / ".supervisor/state.json"
    pids = [node["pid"] for node in status["nodes"]]
    eventually(lambda: [(node["process"] or {}).get("pid") for node in json.loads(path.read_text())["nodes"]] == pids, "saved")
    kill_and_wait(status["supervisor"]["pid"])
    path.write_text(json.dumps(json.loads(path.read_text()) | {"compatibility": 0}))
    return status


@contextmanager
def incompatible_daemon(cluster):
    status = orphan(cluster)
    command = [sys.executable, SUPPORT / "programs/old_daemon.py", "daemon", "incompatible"]
    with subprocess.Popen(command, cwd=cluster.directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as daemon:
        try:
            json.dump(status, daemon.stdin)
            daemon.stdin.close()
            assert daemon.stdout.readline() == "ready\n"
            yield daemon
        finally:
            daemon.kill()


def snapshot(cluster):
    return sorted(cluster.processes()), (cluster.directory / ".supervisor/state.json").read_text()


def test_commands_change_nothing_and_print_the_step(mesh):
    mesh.do("send", '{"a":1}')
    mesh.wait_until_converged()
    commands = "up, up 5, up --update, add, remove 1, stop 1, kill 1 --for 1s, status, wait, events, ui, send {}, partition 1 2"
    with incompatible_daemon(mesh) as daemon:
        before = snapshot(mesh)
        for command in [*commands.split(", "), "transactions", "messages"]:
            result = mesh.run(*command.split())
            assert result.returncode == 1 and STEP in result.stderr, (command, result.stderr)
        assert snapshot(mesh) == before
        assert json.loads(mesh.do("down", "--keep", "--json"))["stopped"] == ["node-1", "node-2", "node-3"]
        assert daemon.poll() is not None and mesh.processes() == []
    mesh.do("up")
    mesh.eventually_all_store([{"a": 1}])


def test_up_neither_builds_nor_adopts_after_the_daemon_was_killed(new_cluster):
    cluster = new_cluster("hooks: {build: [sh, -c, 'echo built >> builds']}")
    cluster.do("up", 2)
    orphan(cluster)
    eventually(lambda: len(cluster.processes()) == 2, "the new folders are on the disk")
    before = snapshot(cluster)
    for command, code in ("up", 1), ("up --recover", 1), ("daemon", 1), ("status", 3), ("add", 3):
        result = cluster.run(*command.split())
        assert result.returncode == code and STEP in result.stderr, (command, result.stderr)
    assert snapshot(cluster) == before
    assert (cluster.directory / "builds").read_text() == "built\n"


def test_up_starts_the_cluster_once_its_processes_are_gone(mesh):
    for node in orphan(mesh)["nodes"]:
        kill_and_wait(node["pid"])
    mesh.do("up")
    mesh.wait_until_converged()


def test_down_keeps_marked_data_even_if_the_configuration_is_broken(new_cluster):
    cluster = new_cluster("roles: {kept: {nodes: 1, keep_data: true}}")
    cluster.do("up")
    cluster.do("send", '{"a":1}')
    with incompatible_daemon(cluster):
        (cluster.directory / "cluster.yaml").write_text("nodes: many\n")
        cluster.do("down")
    assert cluster.processes() == [] and cluster.pool(1) == [{"a": 1}]


@pytest.mark.parametrize("hosts", ["shared", "separate"])
def test_programs_can_use_their_wire_while_they_stop(own_program, hosts):
    config = f"hosts: {hosts}\nhealth: {{check: none}}\nmesh: {{links: none}}\nworker: {{command: [sh, -c, 'sh server.sh; :']}}"
    cluster = own_program(config, {"server.sh": SLOW_SERVER})
    cluster.do("up", 1)
    eventually((cluster.folder(1) / "trapped").exists, "the server has set its trap")
    with incompatible_daemon(cluster):
        cluster.do("down", "--keep")
    assert cluster.processes() == [] and (cluster.folder(1) / "saved").exists()


def test_a_node_worker_of_another_version_is_refused(cluster, tmp_path):
    shutil.copy(SUPERVISOR, tmp_path)
    worker = tmp_path / "node-worker"
    worker.write_text(f"""\
#!{sys.executable}
import json, os
from websockets.sync.client import unix_connect
with unix_connect(os.environ["SUPERVISOR_SOCKET"], "ws://localhost/v1/link") as link:
    identity = dict(node=os.environ["NODE_ID"], pid=os.getpid(), version="0.29.0")
    link.send(json.dumps(dict(type="register", peers=[], transactions=0, fingerprint="0", **identity)))
    link.recv()
""")
    worker.chmod(0o755)
    subprocess.run([tmp_path / "supervisor", "-C", cluster.directory, "up", "1", "--no-wait"], check=True, capture_output=True)
    eventually(lambda: "0.29.0" in (cluster.node(1)["reason"] or ""), "the status names the version")
    assert cluster.node(1)["state"] == "starting"


def test_a_node_worker_in_the_path_is_not_used(cluster, tmp_path):
    shutil.copy(SUPERVISOR, tmp_path)
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/node-worker").symlink_to(shutil.which("false"))
    environment = os.environ | {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}
    subprocess.run([tmp_path / "supervisor", "-C", cluster.directory, "up", "2"], env=environment, check=True, capture_output=True)
    assert cluster.restarts() == 0


def test_a_crashed_wire_is_replaced_by_the_build_of_the_daemon(own_program, tmp_path):
    cluster = own_program("health: {check: none}\nmesh: {links: none}\nworker: {command: [sleep, '600']}", {})
    installed = tmp_path / "supervisor"
    shutil.copy(SUPERVISOR, installed)
    subprocess.run([installed, "-C", cluster.directory, "up", "2"], check=True, capture_output=True)
    installed.unlink()
    installed.symlink_to(shutil.which("false"))
    crashed = cluster.wire_process()
    kill_and_wait(crashed)
    eventually(lambda: cluster.status().get("wire_pid") not in (None, crashed), "another wire process runs")
    cluster.do("partition", 1, 2)


def test_the_step_names_the_cluster_and_its_file(mesh, tmp_path):
    (mesh.directory / "other.yaml").write_text((mesh.directory / "cluster.yaml").read_text())
    command = f"supervisor -C {mesh.directory}"
    with incompatible_daemon(mesh):
        words = [SUPERVISOR, "-C", mesh.directory, "up", "--file", "other.yaml"]
        result = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert f"{command} down --keep && {command} up --file other.yaml\n" in result.stderr
        mesh.do("down")
