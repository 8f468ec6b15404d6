"""Kernels, sandboxes and file systems that lack something. Tests/Environments has whole machines."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import SUPERVISOR, SUPPORT
from eventually import eventually

SLEEPERS = "health: {check: none}\nmesh: {links: none}\nworker: {command: [sleep, '600']}"


def refusing(call, cluster, *words):
    return [sys.executable, SUPPORT / "programs/refuse.py", call, *cluster.command(*words)]


def without(call, cluster, *words):
    return subprocess.run(refusing(call, cluster, *words), capture_output=True, text=True)


def test_nothing_starts_that_could_not_be_stopped(cluster):
    result = without("pidfd_open=ENOSYS", cluster, "up")
    assert result.returncode == 1 and "Linux 5.4" in result.stderr
    assert os.listdir(cluster.directory) == ["cluster.yaml"]


@pytest.mark.parametrize("call", ["unshare", "close_range=ENOSYS"])
def test_the_wire_needs_only_one_of_two_calls(new_cluster, call):
    cluster = new_cluster(SLEEPERS)
    assert without(call, cluster, "up").returncode == 0
    cluster.do("partition", 1, 2)


def test_another_interceptor_is_explained_with_the_setting_of_wsl(new_cluster):
    assert "networkingMode=mirrored" in without("seccomp=EBUSY", new_cluster(SLEEPERS), "up").stdout


@pytest.mark.parametrize("call", ["inotify_init1=EMFILE", "inotify_add_watch=ENOSPC"])
def test_logs_pools_and_saved_programs_are_noticed_without_inotify(own_program, call, tmp_path):
    script = "echo version {}; exec sleep 600"
    cluster = own_program("health: {check: none}\nworker: {command: [sh, run.sh]}", {"run.sh": script.format(1)})
    output = tmp_path / "output"
    with output.open("w") as file, subprocess.Popen(refusing(call, cluster, "up", 1, "--watch"), stdout=file) as up:
        try:
            eventually(lambda: "version 1" in output.read_text(), "the log is followed")
            (cluster.directory / "template/run.sh").write_text(script.format(2))
            eventually(lambda: "version 2" in output.read_text(), "the saved program runs")
            (cluster.folder(1) / "transactions.json").write_text('[{"a":1}]')
            eventually(lambda: cluster.node(1)["transactions"] == 1, "the pool is read")
        finally:
            up.terminate()


@pytest.mark.guards_data
def test_a_log_is_truncated_where_no_hole_can_be_made(cluster):
    log = cluster.folder(1) / "node.log"
    log.parent.mkdir()
    for start in (0, 2000):
        with log.open("a") as file:
            file.writelines(f"{number}\n" for number in range(start, start + 2000))
        result = without("fallocate=EOPNOTSUPP", cluster, "rotate-log", log, "--max-size", 8192, "--keep", 9)
        assert (result.returncode, log.stat().st_size) == (0, 0), result.stderr
    assert [int(line.split()[-1]) for line in cluster.do("logs", "-n", "all").splitlines()] == list(range(4000))


def test_the_supervisor_alone_runs_a_mesh(cluster, tmp_path):
    alone = shutil.copy(SUPERVISOR, tmp_path / "supervisor")
    subprocess.run([alone, "up", "3"], cwd=cluster.directory, env={"PATH": "/nowhere"}, check=True)
    assert {Path(f"/proc/{pid}/exe").readlink() for pid in cluster.pids()} == {alone}
    (tmp_path / "node-worker").symlink_to(alone)
    subprocess.run([tmp_path / "node-worker", "--check", cluster.folder(1)], check=True)


DIALS_EARLY = """
import os, pathlib, socket, time
port, dialled = int(os.environ["PORT"]), pathlib.Path("../dialled")
if os.environ["NAME"] == "node-2":
    link = socket.create_connection(("::1", port - 1))
    dialled.touch()
    print("got", link.recv(5), flush=True)
while not dialled.exists():
    time.sleep(0.01)
with socket.create_server(("127.0.0.1", port)) as listener:
    while True:
        listener.accept()[0].send(b"hello")
"""


def test_a_held_connection_to_one_loopback_reaches_a_node_on_the_other(own_program):
    cluster = own_program(f"worker: {{command: ['{sys.executable}', node.py]}}", {"node.py": DIALS_EARLY})
    cluster.do("up", 2, "--no-wait")
    eventually(lambda: "got b'hello'" in cluster.do("logs", 2), "node-1 answers")


HIDES_WCHAN = """
import os, socket, subprocess
open("zero", "w").write("0")
subprocess.run(["mount", "--no-canonicalize", "--bind", "zero", f"/proc/{os.getpid()}/wchan"], check=True)
with socket.create_server(("127.0.0.1", int(os.environ["PORT"]))) as listener:
    while True:
        with listener.accept()[0]:
            print("a client", flush=True)
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="needs a mount namespace")
def test_a_waiting_program_is_left_alone_where_wchan_is_0(own_program):
    cluster = own_program(f"worker: {{command: ['{sys.executable}', node.py]}}", {"node.py": HIDES_WCHAN})
    subprocess.run(["unshare", "--mount", *cluster.command("up", 1)], check=True)
    # The first daemon may have dialled just as the program began to listen. The next one finds it waiting.
    [node], before = cluster.pids(), cluster.do("logs")
    os.kill(cluster.status()["supervisor"]["pid"], signal.SIGKILL)
    subprocess.run(["nsenter", "--mount", f"--target={node}", *cluster.command("up", 1)], check=True)
    assert cluster.do("logs") == before
