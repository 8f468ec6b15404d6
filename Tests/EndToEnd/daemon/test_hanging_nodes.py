"""Nodes that live and do nothing: noticed, restarted, and told where they hung."""

from __future__ import annotations

import ctypes
import fcntl
import json
import os
import signal
import sys
from collections.abc import Callable

import pytest

from cluster import Cluster, MakeCluster
from eventually import eventually
from peers import dial
from transactions import message

TIME_RAN_OUT = 5


def test_a_worker_whose_heartbeats_end_is_restarted_with_a_word_about_where(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster("health: {interval: 100ms, timeout: 4s}\n")
    cluster.do("up", 2)
    os.kill(cluster.node(2)["pid"], signal.SIGSTOP)
    eventually(lambda: cluster.node(2)["restarts"] > 0, "it is noticed and restarted")
    cluster.wait_until_converged()
    assert cluster.node(2)["last_exit"]["hung"].startswith("it was stopped by a signal; its last log line: ")
    assert cluster.node(1)["restarts"] == 0


def test_a_worker_that_a_debugger_holds_is_left_alone(cluster: Cluster) -> None:
    cluster.do("up", 2)
    held, stopped = (node["pid"] for node in cluster.status()["nodes"])
    ptrace, attach, detach = ctypes.CDLL(None).ptrace, 16, 17
    if ptrace(attach, held, None, None) != 0:
        pytest.skip("no process may be traced here")
    try:
        # The other node measures the time, twice over.
        for restarts in 1, 2:
            os.kill(stopped, signal.SIGSTOP)
            eventually(lambda: cluster.node(2)["restarts"] == restarts and cluster.node(2)["state"] == "ready", "it is restarted")
            stopped = cluster.node(2)["pid"]
        assert "node-1: killed" not in cluster.do("events")
    finally:
        if ptrace(detach, held, None, None) != 0:
            os.waitpid(held, os.WNOHANG)


def test_a_worker_that_hangs_is_named_by_those_who_wait_for_its_pool(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster("health: {check: none}\n")
    cluster.do("up", 2)
    pid = cluster.node(2)["pid"]
    os.kill(pid, signal.SIGSTOP)
    result = cluster.run("wait", "--converged", "--timeout", "100ms")
    assert result.returncode == TIME_RAN_OUT
    assert "node-2 did not answer when asked for its transactions" in result.stderr
    os.kill(pid, signal.SIGCONT)
    cluster.wait_until_converged()


def test_a_node_that_hangs_does_not_stop_the_clients_of_others(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster("health: {check: none}\n")
    cluster.do("up", 3)
    pid = cluster.node(3)["pid"]
    os.kill(pid, signal.SIGSTOP)
    # More than the system's buffers and a link's backlog hold.
    sent = [{"number": number, "pad": "x" * 60_000} for number in range(250)]
    with dial(cluster.address(1)) as client:
        for data in sent:
            client.send(message(data))
        answers = [json.loads(client.recv(timeout=10))["type"] for _ in sent]
    assert set(answers) == {"SUCCESS"}
    cluster.eventually_all_store(sent, nodes=[1, 2])
    os.kill(pid, signal.SIGCONT)
    cluster.eventually_all_store(sent)


@pytest.mark.parametrize(
    ("program", "place"),
    [
        ("import os, signal; os.kill(os.getpid(), signal.SIGSTOP)", "it was stopped by a signal"),
        ("while True: pass", "it was computing, perhaps in an endless loop"),
    ],
)
def test_a_program_that_hangs_at_its_start_is_restarted_with_a_word_about_where(
    own_program: MakeCluster, program: str, place: str
) -> None:
    config = f"worker: {{command: ['{sys.executable}', worker.py]}}\nhealth: {{startup: 3s}}\n"
    cluster = own_program(config, {"worker.py": f"print('about to hang', flush=True)\n{program}\n"})
    cluster.do("up", 1, "--no-wait")
    eventually(lambda: cluster.node(1)["restarts"] > 0, "it is restarted")
    exit = cluster.node(1)["last_exit"]
    assert exit["signal"] == "KILL"
    assert exit["hung"] == f"{place}; its last log line: about to hang"
    assert place in cluster.do("events")


def test_up_names_the_deadline_that_a_slow_program_missed(own_program: MakeCluster) -> None:
    config = (
        f"worker: {{command: ['{sys.executable}', -c, 'import time; time.sleep(1000)']}}\nhealth: {{startup: 500ms}}\n"
        "restart: {backoff: {initial: 10ms, max: 50ms}, limit: {count: 1, within: 30s}}\n"
    )
    cluster = own_program(config, {})
    for nodes in (1, 2):
        error = cluster.run("up", nodes).stderr.partition("supervisor: ")[2]
        assert "not ready within 500 ms (the limit set by health.startup)" in error
        if nodes == 1:
            assert "gave up after 1 restart in 30 s" in error
    assert "it was waiting in sleep()" in cluster.do("events")


@pytest.mark.long
def test_a_built_in_node_may_take_longer_than_the_default_to_read_its_pool(cluster):
    cluster.do("up", 1)
    cluster.do("down", "--keep")
    with open(cluster.folder(1) / "transactions.json") as pool:
        # A lease blocks the node's `open` for up to 45 s. The kernel tells its holder by a signal, here a harmless one.
        fcntl.fcntl(pool, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(pool, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        assert cluster.run("up", 1).returncode == TIME_RAN_OUT
        eventually(lambda: cluster.node(1).get("slow_start"), "the slow start is reported")
    cluster.do("wait")
    assert cluster.node(1)["restarts"] == 0


#: Serves its port until it is told to compute for ever.
BUSY_ON_DEMAND = """
import os, signal, socket

def compute(*_):
    while True:
        pass

signal.signal(signal.SIGUSR1, compute)
listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])), backlog=500)
print("serving", flush=True)
while True:
    listener.accept()[0].close()
"""


@pytest.mark.parametrize(
    ("order", "place"),
    [
        (signal.SIGSTOP, "it was stopped by a signal"),
        (signal.SIGUSR1, "it was computing, perhaps in an endless loop"),
    ],
)
def test_a_program_that_hangs_later_is_noticed_although_the_kernel_still_connects(
    own_program: MakeCluster, order: signal.Signals, place: str
) -> None:
    config = f"worker: {{command: ['{sys.executable}', worker.py]}}\nhealth: {{interval: 100ms, timeout: 4s}}\n"
    cluster = own_program(config, {"worker.py": BUSY_ON_DEMAND})
    cluster.do("up", 1)
    os.kill(cluster.node(1)["pid"], order)
    eventually(lambda: cluster.node(1)["restarts"] > 0 and cluster.node(1)["state"] == "ready", "it is restarted")
    assert f"{place}; its last log line: serving" in cluster.do("events")


#: A WebSocket server that logs every connection without a request, as the library does by default.
LOGGING = """
import asyncio, os
from websockets.asyncio.server import serve

async def main():
    async with serve(lambda socket: socket.wait_closed(), "127.0.0.1", int(os.environ["PORT"])):
        await asyncio.Future()

asyncio.run(main())
"""


def test_an_idle_program_is_not_bothered_with_connections(own_program: MakeCluster) -> None:
    config = f"worker: {{command: ['{sys.executable}', worker.py]}}\nhealth: {{interval: 20ms}}\n"
    cluster = own_program(config, {"worker.py": LOGGING})
    cluster.do("up", 1)
    eventually(lambda: cluster.node(1)["uptime_seconds"] > 2, "it was looked at about a hundred times")
    # A look connects if it finds the program at work, which a busy machine can make likelier.
    assert (cluster.folder(1) / "node.log").read_text().count("opening handshake failed") < 20


#: Listens at once, and accepts its first connection after longer than a node may be silent once it is ready.
SLOW_TO_ACCEPT = """
import os, socket, time
listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
time.sleep(3)
print("accepting", flush=True)
while True:
    listener.accept()[0].close()
"""


def test_a_program_that_listens_while_it_loads_has_all_of_its_startup(own_program: MakeCluster) -> None:
    config = f"worker: {{command: ['{sys.executable}', worker.py]}}\nhealth: {{interval: 100ms, timeout: 1s}}\n"
    cluster = own_program(config, {"worker.py": SLOW_TO_ACCEPT})
    cluster.do("up", 1)
    assert "accepting" in (cluster.folder(1) / "node.log").read_text(), "up has waited for it"
    assert cluster.restarts() == 0
