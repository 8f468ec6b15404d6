"""Files of a running cluster that a cleaner, logrotate or the user deletes, moves or truncates."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys

import pytest

from eventually import eventually
from processes import kill_and_wait


def daemon(cluster) -> int:
    return cluster.status()["supervisor"]["pid"]


@pytest.mark.parametrize(
    "names", ["control.sock", "lock", "state.json", "events.jsonl", "daemon.log", "lock control.sock", "state.json control.sock"]
)
def test_the_daemon_makes_its_files_again(mesh, names):
    before = (daemon(mesh), mesh.pids())
    paths = [mesh.directory / ".supervisor" / name for name in names.split()]
    for path in paths:
        path.unlink()
    eventually(lambda: all(path.exists() for path in paths), "the files are back")
    assert (daemon(mesh), mesh.pids()) == before
    assert (mesh.directory / ".supervisor/lock").read_text() == f"{before[0]}\n"
    assert "node-1: created" in (mesh.directory / ".supervisor/events.jsonl").read_text()
    assert os.readlink(f"/proc/{before[0]}/fd/2") == str(mesh.directory / ".supervisor/daemon.log")
    kill_and_wait(before[0])
    mesh.do("up")
    assert mesh.pids() == before[1]
    mesh.do("down")
    assert mesh.leftovers() == []


def test_a_command_waits_for_the_new_socket(mesh):
    (mesh.directory / ".supervisor/control.sock").unlink()
    assert len(mesh.pids()) == 3


def test_a_daemon_that_cannot_make_its_socket_is_not_said_to_be_gone(mesh):
    pid = daemon(mesh)
    os.kill(pid, signal.SIGSTOP)
    try:
        (mesh.directory / ".supervisor/control.sock").unlink()
        said = mesh.run("status").stderr
    finally:
        os.kill(pid, signal.SIGCONT)
    assert f"(process {pid}) still exists, but has no control socket" in said


def test_a_second_daemon_inherits_the_nodes_of_one_without_lock_and_socket(mesh):
    old, pids = daemon(mesh), mesh.pids()
    os.kill(old, signal.SIGSTOP)
    try:
        for name in ("lock", "control.sock"):
            (mesh.directory / ".supervisor" / name).unlink()
        mesh.do("up", "--no-wait")
    finally:
        os.kill(old, signal.SIGCONT)
    eventually(lambda: old not in mesh.processes(), "the first daemon has exited")
    mesh.do("wait")
    assert mesh.pids() == pids


@pytest.mark.parametrize("victim", ["far end", "link", "supervisor-direct.sock"])
def test_the_sockets_of_a_deep_directory_come_back(new_cluster, victim):
    cluster = new_cluster(name="deep" * 30)
    cluster.do("up", 1)
    link = cluster.directory / ".supervisor/control.sock"
    path = {"far end": link.resolve(), "link": link}.get(victim, link.with_name(victim))
    path.unlink()
    eventually(lambda: path.exists() and link.exists(), "the socket is back")
    command = ["curl", "--silent", "--unix-socket", link.resolve(), "http://localhost/v1/status"]
    answer = eventually(lambda: subprocess.run(command, capture_output=True).stdout, "the socket answers")
    assert json.loads(answer)["supervisor"]["pid"] == daemon(cluster)


@pytest.mark.parametrize("remove", [shutil.rmtree, lambda folder: folder.rename(folder.with_name("aside"))])
def test_a_cluster_without_its_state_folder_ends(mesh, remove):
    remove(mesh.directory / ".supervisor")
    eventually(lambda: not mesh.processes(), "the cluster has ended")
    assert not (mesh.directory / ".supervisor").exists()


#: Prints the numbers up to the one in ../count, each once.
COUNTER = """
import pathlib, time
done = 0
while True:
    while done < int(pathlib.Path("../count").read_text() or 0):
        done += 1
        print(f"line {done}\\n", end="", flush=True)  # one write, so that no reader finds half a line
    time.sleep(0.01)
"""


def counter(own_program, options=""):
    worker = f"worker: {{command: ['{sys.executable}', count.py]{options}}}"
    cluster = own_program(f"health: {{check: none}}\n{worker}", {"count.py": COUNTER})
    (cluster.directory / "count").write_text("0")
    cluster.do("up", 1)
    count_to(cluster, 2)
    return cluster


def numbers(cluster) -> list[int]:
    return [int(line.split()[-1]) for line in cluster.do("logs", "-n", "all").splitlines()]


def count_to(cluster, last: int) -> list[int]:
    (cluster.directory / "count").write_text(str(last))
    eventually(lambda: last in numbers(cluster), f"line {last} is in the log")
    return numbers(cluster)


#: What tools do to a log, and whether its earlier lines can still be read.
TREATMENTS = {
    "rm node.log": False,
    "mv node.log old": False,
    "mv node.log node.log.1 && touch node.log": True,
    "cp node.log node.log.1 && : > node.log": True,
    "sed -i s/nothing// node.log": True,
}


@pytest.mark.parametrize("command", TREATMENTS)
@pytest.mark.guards_data
def test_later_lines_reach_the_log_once(own_program, command):
    cluster = counter(own_program)
    pid = cluster.node(1)["pid"]
    subprocess.run(command, shell=True, cwd=cluster.folder(1), check=True)
    count_to(cluster, 3)
    found = count_to(cluster, 5)
    assert found == sorted(set(found)) and found[-3:] == [3, 4, 5]
    assert found[0] == 1 or not TREATMENTS[command]
    assert cluster.node(1)["pid"] == pid


@pytest.mark.guards_data
def test_an_edited_log_does_not_repeat_a_line_that_the_daemon_had_not_seen(own_program):
    cluster = counter(own_program)
    log, daemon = cluster.folder(1) / "node.log", cluster.status()["supervisor"]["pid"]
    os.kill(daemon, signal.SIGSTOP)
    try:
        (cluster.directory / "count").write_text("3")
        eventually(lambda: "line 3" in log.read_text(), "line 3 is in the log")
        subprocess.run(["sed", "-i", "s/nothing//", log], check=True)
    finally:
        os.kill(daemon, signal.SIGCONT)
    assert count_to(cluster, 4) == [1, 2, 3, 4]


@pytest.mark.parametrize("command", ["rm node.log", "mv node.log node.log.1 && touch node.log"])
@pytest.mark.guards_data
def test_a_follower_gets_every_line(own_program, command):
    cluster = counter(own_program)
    with subprocess.Popen(cluster.command("logs", "-f", "--timeout", "30s"), stdout=subprocess.PIPE, text=True) as logs:
        try:
            assert "node-1 | line 2\n" in logs.stdout
            subprocess.run(command, shell=True, cwd=cluster.folder(1), check=True)
            for number in (3, 4, 5):
                count_to(cluster, number)
                assert logs.stdout.readline() == f"node-1 | line {number}\n"
        finally:
            logs.kill()


@pytest.mark.guards_data
def test_a_log_is_rescued_again_and_by_the_next_daemon(own_program):
    cluster = counter(own_program)
    for last in (3, 4):
        (cluster.folder(1) / "node.log").unlink()
        assert count_to(cluster, last)[-1] == last
    kill_and_wait(daemon(cluster))
    cluster.do("up", 1)
    assert count_to(cluster, 6) == [4, 5, 6]


@pytest.mark.guards_data
def test_the_log_of_a_program_with_a_terminal_is_rescued(own_program):
    cluster = counter(own_program, ", tty: true")
    (cluster.folder(1) / "node.log").unlink()
    assert count_to(cluster, 4)[-2:] == [3, 4]


def test_logs_says_that_a_log_is_missing(mesh):
    mesh.do("stop", 2)
    (mesh.folder(2) / "node.log").unlink()
    assert "there is no node.log of node-2:" in mesh.run("logs").stderr
