"""Neither a program nor the death of a process of ours takes lines from a log."""

from __future__ import annotations

import json
import os
import signal
import socket
import sys
from collections.abc import Callable

import pytest

from cluster import Cluster
from eventually import eventually
from processes import command_line, kill_and_wait

pytestmark = pytest.mark.guards_data

#: Prints as many numbered lines as a client asks for, and crashes on any other request.
SERVER = """
import os, socket
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
number = 0
while True:
    with server.accept()[0] as client:
        for _ in range(int(client.recv(99) or 0)):
            number += 1
            print("line", number, flush=True)
"""

REASON = "invalid literal for int() with base 10: b'crash'"

Start = Callable[..., Cluster]


@pytest.fixture
def started(new_cluster: Callable[..., Cluster]) -> Start:
    """Starts one server behind a line of a start script."""

    def start(line: str = ":", worker: str = "", config: str = "") -> Cluster:
        command = json.dumps(["sh", "-c", f"{line}; exec {sys.executable} ../server.py"])
        cluster = new_cluster(f"nodes: 1\ntemplate: none\nworker: {{command: {command}{worker}}}\n{config}")
        (cluster.directory / "server.py").write_text(SERVER)
        cluster.do("up")
        return cluster

    return start


def ask(cluster: Cluster, request: object) -> None:
    """Returns when the server has done it."""
    with socket.create_connection(("127.0.0.1", cluster.port(1)), timeout=30) as client:
        client.sendall(str(request).encode())
        client.recv(1)


def crash(cluster: Cluster) -> None:
    ask(cluster, "crash")
    eventually(lambda: (node := cluster.node(1))["restarts"] == 1 and node["state"] == "ready", "it is restarted")


def copiers(cluster: Cluster) -> list[int]:
    return [pid for pid in cluster.processes() if command_line(pid)[-1:] == ["copy-output"]]


def has_lines(cluster: Cluster, count: int) -> bool:
    return cluster.do("logs", "-n", "all").splitlines() == [f"node-1 | line {number + 1}" for number in range(count)]


@pytest.mark.parametrize(
    ("line", "worker", "config"),
    [
        ("echo starting > /dev/stderr", "", ""),
        ("echo starting > /dev/stdout", "", "wire: off"),
        ("echo starting | tee /dev/stderr > /dev/null", "", "power_cuts: true"),
        ("exec > /proc/self/fd/2 2> /dev/fd/1; echo starting", "", ""),
        ("echo starting > /dev/stderr", ", tty: true", ""),
    ],
)
def test_opening_the_output_anew_adds_to_the_log(started: Start, line: str, worker: str, config: str) -> None:
    cluster = started(line, worker, config)
    crash(cluster)
    log = (cluster.folder(1) / "node.log").read_text().splitlines()
    assert (log[0], log[-2:]) == ("starting", [f"ValueError: {REASON}", "starting"])
    assert REASON in cluster.node(1)["last_exit"]["summary"]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change its user")
def test_a_program_that_has_changed_its_user_can_open_its_output(started: Start) -> None:
    cluster = started("setpriv --reuid 65534 sh -c 'echo starting > /dev/stderr'")
    assert cluster.do("logs") == "node-1 | starting\n"


@pytest.mark.parametrize("line", [": > node.log", "exec > node.log 2>&1", "rm -f *.log"])
def test_a_start_script_that_erases_node_log_leaves_the_last_crash(started: Start, line: str) -> None:
    cluster = started(line)
    crash(cluster)
    eventually(lambda: cluster.do("logs", "-n", "all").count(REASON) == 1, "the traceback is there, once")
    ask(cluster, 1)
    eventually(lambda: cluster.do("logs").endswith(f"{REASON}\nnode-1 | line 1\n"), "later lines follow it")
    assert "node.log was" in cluster.do("events")


def test_the_reason_of_a_crash_does_not_wait_for_the_copier(started: Start) -> None:
    cluster = started()
    [copier] = copiers(cluster)
    os.kill(copier, signal.SIGSTOP)
    try:
        crash(cluster)
    finally:
        os.kill(copier, signal.SIGCONT)
    assert REASON in cluster.node(1)["last_exit"]["summary"]
    assert copiers(cluster) == [copier], "a restart starts only the program"


def test_without_a_daemon_more_is_written_than_a_pipe_holds(started: Start) -> None:
    cluster = started()
    before = copiers(cluster)
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    ask(cluster, 50_000)
    eventually(lambda: has_lines(cluster, 50_000), "all lines are there")
    cluster.do("up")
    crash(cluster)
    assert REASON in cluster.do("logs")
    assert copiers(cluster) == before


@pytest.mark.parametrize("with_daemon", [False, True])
def test_a_killed_copier_is_replaced_and_the_program_does_not_notice(started: Start, with_daemon: bool) -> None:
    cluster = started()
    before = cluster.pids()
    for pid in [cluster.status()["supervisor"]["pid"]] * with_daemon + copiers(cluster):
        kill_and_wait(pid)
    ask(cluster, 100)
    if with_daemon:
        cluster.do("up")
    ask(cluster, 50_000)
    eventually(lambda: has_lines(cluster, 50_100), "all lines are there")
    assert cluster.pids() == before


def test_only_a_running_program_has_a_copier(started: Start, mesh: Cluster) -> None:
    assert copiers(mesh) == []
    mesh.do("down")
    cluster = started()
    cluster.do("stop", 1)
    eventually(lambda: copiers(cluster) == [], "the copier exits")
    cluster.do("start", 1)
    cluster.do("down", "--keep")
    assert copiers(cluster) == []
