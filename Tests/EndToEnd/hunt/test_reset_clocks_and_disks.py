"""Resets, clocks and slow disks: what a hunt asks of the daemon."""

from __future__ import annotations

import os
import platform
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster import SUPPORT, Cluster, MakeCluster
from control import Control
from eventually import eventually
from hosts import LINKLESS, Hosts
from processes import kill_and_wait

#: Answers each connection with its wall clock, read in three ways, and its monotonic clock, after an fsync.
SERVER = """
import ctypes, os, socket, time
libc, day = ctypes.CDLL(None), (ctypes.c_long * 2)()
libc.time.restype = ctypes.c_long
server, data = socket.create_server(("127.0.0.1", int(os.environ["PORT"]))), open("data", "w")
while True:
    with server.accept()[0] as client:
        os.fsync(data)
        libc.gettimeofday(day, None)
        client.sendall(f"{time.time()} {libc.time(None)} {day[0]} {time.monotonic()}".encode())
"""
#: The server is a child of the node's process.
OWN = "mesh: {links: none}\nworker: {command: [sh, -c, 'python3 server.py; exit $?']}\n"
DAY = 86_400


def post(cluster: Cluster, target: str, expected: int = 200) -> dict:
    with Control(cluster.directory) as control:
        code, document = control.ask("POST", f"/v1/{target}")
    assert code == expected, document
    return document


def refusal(cluster: Cluster, target: str) -> str:
    return post(cluster, target, 409)["error"]["message"]


def days_ahead(cluster: Cluster) -> list[int]:
    with socket.create_connection(("127.0.0.1", cluster.port(1)), timeout=20) as client:
        theirs = map(float, client.recv(200).split())
    return [round((their - our) / DAY) for their, our in zip(theirs, [time.time()] * 3 + [time.monotonic()])]


@pytest.mark.parametrize("wire", ["on", "all"])
def test_a_reset_makes_a_new_cluster(new_cluster: Callable[..., Cluster], wire: str) -> None:
    cluster = new_cluster(f"wire: {wire}\nhooks: {{ready: [sh, -c, 'echo ran >> ../hook']}}")
    cluster.do("up", 3)
    cluster.do("send", '{"a":1}')
    (cluster.folder(1) / "data/deep").mkdir(parents=True)
    (cluster.folder(1) / "outside").symlink_to(cluster.directory)
    cluster.do("link", 1, 2, "--down")
    for target in ["1/kill", "2/pause", "3/kill?for=1000"]:
        post(cluster, f"nodes/{target}")

    assert post(cluster, "reset?formed=15")["formed"]

    status = cluster.status()
    assert [(node["state"], node["transactions"], node["restarts"]) for node in status["nodes"]] == [("ready", 0, 0)] * 3
    assert (status["mesh"]["links"], status["mesh"]["faults"]["down"]) == (3, [])
    assert not {"data", "outside"} & {path.name for path in cluster.folder(1).iterdir()}
    assert (cluster.directory / "hook").read_text() == "ran\n" * 2


@pytest.mark.guards_data
def test_a_reset_spares_a_folder_that_the_supervisor_did_not_make(mesh: Cluster) -> None:
    pids = mesh.pids()
    (mesh.folder(2) / ".supervisor-id").unlink()
    assert "node-2, which the supervisor did not make" in refusal(mesh, "reset")
    assert mesh.pids() == pids


def test_a_reset_names_a_failed_hook_and_can_be_repeated(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster("hooks: {ready: [sh, -c, '! cat ../problem']}")
    cluster.do("up", 1)
    (cluster.directory / "problem").write_text("no quorum")
    assert "no quorum" in refusal(cluster, "reset")
    (cluster.directory / "problem").unlink()
    post(cluster, "reset")


def test_up_and_reset_quote_a_program_that_keeps_crashing(own_program: MakeCluster) -> None:
    restart = "restart: {limit: {count: 1000, within: 1s}, backoff: {max: 100ms}}"
    cluster = own_program(f"{restart}\nworker: {{command: [sh, -c, 'echo no licence; exit 3']}}", {})
    eventually(lambda: "3: no licence" in cluster.run("up", 1, "--timeout", "1s").stderr, "`up` gives the reason")
    assert refusal(cluster, "reset") == "node-1 keeps crashing: exit code 3: no licence"


def test_nodes_that_need_each_other_to_get_ready_start_without_the_wire(own_program: MakeCluster) -> None:
    cluster = own_program(OWN + "wire: off\nhealth: {ready: [test, -e, ../node-2/data]}", {"server.py": SERVER})
    cluster.do("up", 2, "--timeout", "20s")


@pytest.mark.skipif(platform.machine() != "x86_64", reason="clocks move only on x86-64")
def test_only_the_wall_clock_moves(own_program: MakeCluster) -> None:
    cluster = own_program(OWN, {"server.py": SERVER})
    cluster.do("up", 1)
    for days in [-30, 2, 0, 1]:
        post(cluster, f"nodes/1/clock?seconds={days * DAY}")
        assert days_ahead(cluster) == [days, days, days, 0]
    post(cluster, "reset")
    assert days_ahead(cluster) == [0] * 4
    post(cluster, "nodes/1/clock?seconds=1.5", 400)
    pid = post(cluster, "nodes/1/pause")["pid"]
    post(cluster, "nodes/1/clock?seconds=1")
    assert "T (stopped)" in Path(f"/proc/{pid}/status").read_text()
    post(cluster, "nodes/1/stop")
    assert "not running" in refusal(cluster, "nodes/1/clock?seconds=1")


@pytest.mark.skipif(platform.machine() != "x86_64", reason="clocks move only on x86-64")
@pytest.mark.parametrize(
    ("write", "is_shortened"),
    [
        ("os.write(pipe[1], bytes(1 << 24))", True),
        ("signal.signal(signal.SIGIO, print); os.write(pipe[1], bytes(1 << 24))", True),
        ("pair[0].sendmsg([b'a', bytes(1 << 24)])", True),
        ("while True: os.write(pipe[1], bytes(4096))", False),
    ],
)
def test_a_write_that_a_change_of_the_clock_shortens_is_named(own_program: MakeCluster, write: str, is_shortened: bool) -> None:
    program = f"import os, signal, socket\npipe, pair = os.pipe(), socket.socketpair()\n{write}\nsignal.pause()"
    cluster = own_program("health: {check: none}\nworker: {command: [python3, writer.py]}", {"writer.py": program})
    cluster.do("up", 1)
    call = Path(f"/proc/{cluster.node(1)['pid']}/syscall")
    eventually(lambda: call.read_text().split()[0] in ("1", "46"), "the node waits in write or sendmsg")
    post(cluster, "nodes/1/clock?seconds=30")
    assert ("write of node-1 may have returned early" in str(cluster.status()["interruptions"])) == is_shortened


def test_a_slow_disk_holds_fsync_until_it_is_restored(own_program: MakeCluster) -> None:
    cluster = own_program(OWN + "wire: all", {"server.py": SERVER})
    cluster.do("up", 1)
    post(cluster, "nodes/1/disk?delay=1000")
    with socket.create_connection(("127.0.0.1", cluster.port(1)), timeout=0.3) as client:
        with pytest.raises(TimeoutError):
            client.recv(200)
        post(cluster, "nodes/1/disk?delay=0")
        client.settimeout(20)
        assert client.recv(200)
    post(cluster, "nodes/1/disk?delay=0.01")
    assert days_ahead(cluster)
    post(cluster, "nodes/1/disk?delay=1000")
    post(cluster, "reset")
    assert days_ahead(cluster)


#: Begins an fsync in a thread of host.py, which adds the result to `synced`.
SYNC = "synced = []; in_background(lambda: synced.append(ctypes.CDLL(None).fsync(os.open('data', os.O_CREAT)))); None"


def await_delayed_sync(cluster: Cluster) -> None:
    eventually(lambda: post(cluster, "nodes/1/disk?delay=1000")["delayed"] == 1, "the sync waits")


@pytest.mark.parametrize("end", ["request", "killed daemon"])
@pytest.mark.parametrize("traffic", ["tcp", "udp", "udp and a killed wire"])
def test_a_sync_waits_through_any_number_of_other_calls(cluster: Cluster, traffic: str, end: str) -> None:
    hosts = Hosts(cluster, 2, LINKLESS + "wire: all\n")
    one, two = hosts
    # With a cut link, the calls of which nobody knows any more are refused.
    hosts.do("partition 1 2")
    assert post(cluster, "nodes/1/disk?delay=1000")["delayed"] == 0
    one(SYNC)
    await_delayed_sync(cluster)
    if "killed" in traffic:
        one.send(two, "a")
        hosts.synced_status()
        kill_and_wait(cluster.wire_process())
    call = f"ask(*{two.address})" if traffic == "tcp" else f"inbox.sendto(b'a', {two.address})"
    one(f"for _ in range(600): {call}")
    hosts.synced_status()
    assert one("synced") == []
    if end == "request":
        assert post(cluster, "nodes/1/disk?delay=0")["delayed"] == 0
    else:
        hosts.kill_daemon()
    eventually(lambda: one("synced") == [0], "the sync succeeds")


def test_after_a_reset_without_disks_syncs_need_no_daemon(cluster: Cluster) -> None:
    hosts = Hosts(cluster, 1, LINKLESS + "wire: all\n")
    [one] = hosts
    post(cluster, "reset?disks=false")
    assert "disks=true" in refusal(cluster, "nodes/1/disk?delay=1")
    assert post(cluster, "nodes/1/disk?delay=0")["delayed"] == 0
    hosts.do("restart 1")
    daemon = cluster.status()["supervisor"]["pid"]
    os.kill(daemon, signal.SIGSTOP)
    try:
        one(SYNC)
        eventually(lambda: one("synced") == [0], "the sync succeeds")
    finally:
        os.kill(daemon, signal.SIGCONT)
    post(cluster, "reset")
    post(cluster, "nodes/1/disk?delay=1000")
    one(SYNC)
    await_delayed_sync(cluster)


#: The main thread syncs all the time, and another one sleeps.
SYNCING = """
import os, threading, time
threading.Thread(target=time.sleep, args=[600]).start()
while True: os.fsync(os.open("data", os.O_CREAT)); time.sleep(0.01)
"""


def test_a_main_thread_that_waits_for_the_disk_holds_up_neither_a_pause_nor_a_clock(own_program: MakeCluster) -> None:
    cluster = own_program(OWN + "wire: all\nhealth: {check: none}", {"server.py": SYNCING})
    cluster.do("up", 1)
    await_delayed_sync(cluster)
    if platform.machine() == "x86_64":
        post(cluster, "nodes/1/clock?seconds=1")
    shell = post(cluster, "nodes/1/pause")["pid"]
    program = Path(f"/proc/{shell}/task/{shell}/children").read_text().strip()
    [other] = [thread for thread in Path(f"/proc/{program}/task").iterdir() if thread.name != program]
    eventually(lambda: "T (stopped)" in (other / "status").read_text(), "the other thread stops")
    post(cluster, "nodes/1/resume")
    eventually(lambda: "S (sleeping)" in (other / "status").read_text(), "the other thread goes on")
    post(cluster, "nodes/1/disk?delay=0")


def up_without(calls: list[str], cluster: Cluster) -> None:
    launcher = [word for call in calls for word in [sys.executable, SUPPORT / "programs/refuse.py", call]]
    subprocess.run([*launcher, *cluster.command("up", 1)], check=True, capture_output=True)


@pytest.mark.skipif(platform.machine() != "x86_64", reason="clocks move only on x86-64")
def test_the_clock_moves_where_only_a_tracer_may_change_code(own_program: MakeCluster) -> None:
    cluster = own_program(OWN, {"server.py": SERVER})
    up_without(["pwrite_far=EIO"], cluster)
    for days in [-30, 0, 2]:
        post(cluster, f"nodes/1/clock?seconds={days * DAY}")
        assert days_ahead(cluster) == [days, days, days, 0]
    pid = post(cluster, "nodes/1/pause")["pid"]
    post(cluster, "nodes/1/clock?seconds=1")
    eventually(lambda: "T (stopped)" in Path(f"/proc/{pid}/status").read_text(), "the node is still paused")
    assert cluster.restarts() == 0


@pytest.mark.skipif(platform.machine() != "x86_64", reason="clocks move only on x86-64")
def test_without_ptrace_too_the_refusal_names_the_setting(own_program: MakeCluster) -> None:
    cluster = own_program(OWN, {"server.py": SERVER})
    up_without(["pwrite_far=EIO", "ptrace=EPERM"], cluster)
    assert "proc_mem.force_override=always" in refusal(cluster, "nodes/1/clock?seconds=1")
    assert days_ahead(cluster) == [0] * 4


def test_a_reset_disarms_traps(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster("wire: all")
    cluster.do("up", 2)
    with Control(cluster.directory) as trap:
        trap.request("POST", "/v1/traps/one?type=NEVER")
        cluster.status()
        post(cluster, "reset")
        assert trap.getresponse().status == 409
