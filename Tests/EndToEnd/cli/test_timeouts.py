"""Commands whose daemon does not answer: they wait and say so, end when their time is up, and can be interrupted."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import suppress

import pytest

from cluster import Cluster, without_patience


@pytest.fixture
def stopped(mesh: Cluster) -> Iterator[int]:
    """The daemon of the mesh, suspended as by `kill -STOP`."""
    pid = mesh.status()["supervisor"]["pid"]
    os.kill(pid, signal.SIGSTOP)
    yield pid
    with suppress(ProcessLookupError):  # A test may have taken the cluster down.
        os.kill(pid, signal.SIGCONT)


def start(cluster: Cluster, *arguments: object) -> subprocess.Popen[str]:
    return subprocess.Popen(
        cluster.command(*arguments), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True
    )


@pytest.mark.parametrize("verb", ["up 3", "wait", "add", "stop 1", "restart all --rolling"])
def test_the_time_given_bounds_the_whole_command(mesh: Cluster, stopped: int, verb: str) -> None:
    result = mesh.run(*verb.split(), "--timeout", "300ms")
    assert result.returncode == 5
    assert f"(process {stopped}) is suspended" in result.stderr
    assert f"kill -CONT {stopped}" in result.stderr


@pytest.mark.parametrize("verb", ["remove 3", "send {}", "down", "kill 1", "heal"])
@pytest.mark.guards_data
def test_a_command_that_timed_out_does_nothing_later(mesh: Cluster, stopped: int, verb: str) -> None:
    assert mesh.run(*verb.split(), "--timeout", "300ms").returncode == 5
    os.kill(stopped, signal.SIGCONT)
    status = mesh.status()
    assert [(node["state"], node["restarts"], node["transactions"]) for node in status["nodes"]] == [("ready", 0, 0)] * 3
    assert len(list(mesh.directory.glob("node-*"))) == 3 and status["mesh"]["faults"]["revision"] == 0


@pytest.mark.parametrize(
    "verb", ["events -f", "logs -f", "messages -f", "status --watch", "status --watch --json", "logs -f 1 --json"]
)
def test_the_time_given_ends_what_follows(mesh: Cluster, verb: str) -> None:
    result = mesh.run(*verb.split(), "--timeout", "1s", timeout=20)
    assert result.returncode == 0, result.stderr
    assert result.stderr.endswith("stopped, because --timeout has expired\n")


@pytest.mark.parametrize("verb", ["status", "wait", "events", "down --keep"])
def test_without_one_a_daemon_that_lives_is_waited_for(mesh: Cluster, stopped: int, verb: str) -> None:
    with start(mesh, *verb.split(), "--json") as command:
        remark = command.stderr.readline()
        os.kill(stopped, signal.SIGCONT)
        document = command.stdout.read()
        errors = without_patience(command.stderr.read())
    assert remark == f"waiting for the daemon (process {stopped}), which is suspended; resume it with: kill -CONT {stopped}\n"
    assert (command.returncode, errors) == (0, "")
    assert all(json.loads(line) for line in document.splitlines()) if verb == "events" else json.loads(document)


def test_a_daemon_whose_queue_of_connections_is_full_is_no_other_case(mesh: Cluster, stopped: int) -> None:
    waiting: list[socket.socket] = []
    try:
        while True:
            waiting.append(socket.socket(socket.AF_UNIX))
            waiting[-1].setblocking(False)
            waiting[-1].connect(str(mesh.directory / ".supervisor/control.sock"))
    except BlockingIOError:
        result = mesh.run("wait", "--timeout", "300ms")
    finally:
        for client in waiting:
            client.close()
    assert result.returncode == 5 and f"kill -CONT {stopped}" in result.stderr


def test_a_connection_that_the_daemon_has_closed_is_replaced(mesh: Cluster) -> None:
    """The daemon closes a connection after a minute without requests. This one stands in for it, and does so at once."""
    status = mesh.do("status", "--json").encode()
    mesh.do("down")
    path = mesh.directory / ".supervisor/control.sock"
    path.parent.mkdir(mode=0o700, exist_ok=True)
    event = b'data: {"cursor":1,"time":"","event":"supervisor","message":""}\n\n'
    answer = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(status), status)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.settimeout(20)
        listener.bind(str(path))
        listener.listen()
        with start(mesh, "status", "--watch", "--json") as command:
            idle, stream = listener.accept()[0], listener.accept()[0]
            stream.recv(4096)
            stream.sendall(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")
            idle.recv(4096)
            idle.sendall(answer)
            command.stdout.readline()
            idle.close()
            stream.sendall(event)
            listener.accept()[0].sendall(answer)
            assert command.stdout.readline().encode() == status
            command.kill()
            stream.close()
    path.unlink()


def test_ctrl_c_ends_the_wait(mesh: Cluster, stopped: int) -> None:
    with start(mesh, "up", 3) as command:
        assert "waiting for the daemon" in command.stderr.readline()
        command.send_signal(signal.SIGINT)
        assert "interrupted" in command.stderr.read()
    assert command.returncode == 130


def test_a_second_ctrl_c_ends_the_wait_that_follows_the_first(cluster: Cluster) -> None:
    with start(cluster, "up", 1, "--foreground") as command:
        while "following the logs" not in command.stderr.readline():
            pass
        daemon = cluster.status()["supervisor"]["pid"]
        os.kill(daemon, signal.SIGSTOP)
        try:
            command.send_signal(signal.SIGINT)
            assert "waiting for the daemon" in command.stderr.readline()
            command.send_signal(signal.SIGINT)
            assert "interrupted" in command.stderr.read()
        finally:
            os.kill(daemon, signal.SIGCONT)
    assert command.returncode == 130
