"""The work whose instructions, system calls and allocations Benchmarks/counts records."""

from __future__ import annotations

import json
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

from eventually import eventually
from processes import command_line, free_base_port, kill_and_wait, processes_of
from transactions import message
from wire import frame, open_socket

from . import REPOSITORY
from .callgrind import TIMEOUT_SECONDS, Callgrind, Counts, prepared
from .catching_up import texts, write_pool
from .compiling import compiled
from .files import Growth
from .links import PeerMesh
from .meshes import SUPERVISOR, SupervisorMesh
from .pool import WORKER, seconds_until_listening
from .wire import TRANSACTION_BYTES, data, transactions

Rows = Iterator[tuple[str, Counts]]

#: A timer of the daemon can add a tenth to short work, so the least of so many repeats counts.
REPEATS = 3
#: The daemon checks each log that has grown within this time, and no event tells of that.
AFTERMATH_SECONDS = 2.2
MESSAGES = 10_000
#: About as many transactions as a node reads at once under load.
BATCH = 200
#: The HANDSHAKE of a native peer whose pool is empty.
NATIVE = {
    "type": "HANDSHAKE",
    "data": [],
    "node": {"id": "sender", "address": None, "incarnation": "1", "pool": {"count": 0, "fingerprint": "0"}},
    "features": ["native/1"],
}


class QuietMesh(SupervisorMesh):
    """Has no heartbeats, whose number would depend on the speed of the machine."""

    settings = "health: {interval: 10m, timeout: 30m}"


def cluster(folder: Path) -> Rows:
    """Counts the command, the daemon and each node that starts. The timers of older nodes would only add noise."""
    callgrind, mesh = Callgrind(folder), QuietMesh(3)
    prepared(WORKER, folder)
    counted: list[str | Path] = [*callgrind.command, prepared(SUPERVISOR, folder)]
    older: list[int] = []

    def running() -> list[int]:
        return [pid for pid in processes_of(mesh.directory) if pid not in older]

    def await_sync(new_nodes: int) -> None:
        eventually(lambda: len(running()) == 1 + new_nodes, "the process that syncs the new folders has exited")

    def up() -> None:
        stack.enter_context(mesh)
        await_sync(mesh.nodes)

    def status() -> None:
        subprocess.run([*counted, "-C", mesh.directory, "status"], stdout=subprocess.DEVNULL, check=True)

    def restart() -> None:
        log = mesh.directory / "node-4/node.log"
        start = len(log.read_text())
        kill_and_wait(older[-1])
        eventually(lambda: log.read_text()[start:].count("peer joined") >= mesh.nodes, "the node is linked again")
        time.sleep(AFTERMATH_SECONDS)

    def least(work: Callable[[], None]) -> Counts:
        repeats = []
        for _ in range(REPEATS):
            older[:] = mesh.pids()
            repeats.append(callgrind.during(work, running))
        return Counts(*map(min, *repeats))

    with ExitStack() as stack:
        mesh.command = counted
        yield "up 3", callgrind.during(up, running)
        mesh.command = [SUPERVISOR]
        yield "status", least(status)
        # The victim is private, because the redials of its peers would cross its own dials by chance.
        mesh.run("add", "--private")
        await_sync(1)
        yield "a restart after kill -9", least(restart)


def node(folder: Path) -> Rows:
    """Counts a node that checks and stores the transactions of a peer."""
    callgrind, port, pool = Callgrind(folder), free_base_port(1) + 1, folder / "transactions.json"
    (folder / ".env").write_text(f"PORT={port}\nLOG_LEVEL=warn\n")

    def push(frames: list[bytes], batch: int) -> None:
        size = pool.stat().st_size
        for end in range(batch, len(frames) + 1, batch):
            # The node is stopped while a batch arrives, so that it always reads a whole one.
            if batch > 1:
                process.send_signal(signal.SIGSTOP)
            peer.sendall(b"".join(frames[end - batch : end]))
            if batch > 1:
                process.send_signal(signal.SIGCONT)
            growth.wait(size + end * (TRANSACTION_BYTES + len(",\n")))

    def count(frames: list[bytes], batch: int) -> Counts:
        return callgrind.during(lambda: push(frames, batch), lambda: [process.pid]).for_each_of(len(frames))

    with subprocess.Popen([*callgrind.command, prepared(WORKER, folder), folder]) as process, ExitStack() as stack:
        stack.callback(process.kill)
        seconds_until_listening(process, port)
        peer = stack.enter_context(open_socket(port, timeout=TIMEOUT_SECONDS)[0])
        growth = stack.enter_context(Growth([pool]))
        peer.sendall(frame(json.dumps(NATIVE).encode()))
        yield f"a transaction among {BATCH}", count(transactions(MESSAGES), BATCH)
        reordered = [frame(message(dict(reversed(members.items()))).encode()) for members in data(MESSAGES)]
        yield f"a transaction with reordered members among {BATCH}", count(reordered, BATCH)
        yield "a single transaction", count(transactions(MESSAGES // 10), 1)


def catching_up(folder: Path) -> Rows:
    """Counts a new node and the peer that sends it the pool. A transaction has to cost no more in the larger pool."""
    callgrind, program = Callgrind(folder), prepared(WORKER, folder)

    def start(name: str, lines: list[str], port: int, known_peers: str) -> Path:
        home = folder / name
        home.mkdir()
        (home / ".env").write_text(f"PORT={port}\nLOG_LEVEL=error\nKNOWN_PEERS={known_peers}\n")
        write_pool(home / "transactions.json", lines)
        process = stack.enter_context(subprocess.Popen([*callgrind.command, program, home]))
        stack.callback(process.kill)
        seconds_until_listening(process, port)
        pids.append(process.pid)
        return home / "transactions.json"

    def join() -> None:
        new = start(f"new-{size}", [], port + 1, f"ws://localhost:{port}")
        eventually(lambda: new.stat().st_size == full.stat().st_size, "the new node has all", TIMEOUT_SECONDS)

    for size in (MESSAGES, 10 * MESSAGES):
        pids: list[int] = []
        port = free_base_port(2) + 1
        with ExitStack() as stack:
            full = start(f"old-{size}", texts(size), port, "")
            yield f"a transaction of {size} for a new node", callgrind.during(join, lambda: pids).for_each_of(size)


class CountedWireMesh(PeerMesh):
    """Starts the wire process by itself. The daemon takes it over, as it does after a crash."""

    def __init__(self, peer: Path, wire: list[str]) -> None:
        super().__init__(peer, "on")
        self._command = wire

    def form(self) -> None:
        (self.directory / ".supervisor").mkdir(mode=0o700)
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
            listener.bind(str(self.directory / ".supervisor/wire.sock"))
            listener.listen()
            listener.setblocking(False)
            # The wire expects its listener as descriptor 3.
            script = 'exec setsid --fork "$@" 3<&0 < /dev/null'
            subprocess.run(["sh", "-c", script, "-", *self._command], stdin=listener.fileno(), cwd=self.directory, check=True)
        super().form()


def wire(folder: Path) -> Rows:
    """Counts the wire process alone, because a daemon under valgrind cannot install its seccomp filter."""
    if (peer := compiled("counts", REPOSITORY / "Benchmarks/peer.c", folder)) is None:
        raise RuntimeError("the nodes need a C compiler")
    callgrind, program = Callgrind(folder), prepared(SUPERVISOR, folder)
    mesh = CountedWireMesh(peer, [*callgrind.command, str(program), "wire"])
    mesh.command = [program]

    def running() -> list[int]:
        return [pid for pid in processes_of(mesh.directory) if command_line(pid)[-1:] == ["wire"]]

    def exchange(kind: str) -> Counts:
        mesh.measure(kind, BATCH)
        return callgrind.during(lambda: mesh.measure(kind, MESSAGES // 2), running).for_each_of(MESSAGES)

    with mesh:
        # The wire polls for the next message during a quick exchange. Those calls would count time instead of work.
        yield "a message in the wire", exchange("slow-echoes")
        yield "a datagram in the wire", exchange("datagram-echoes")


#: Each gets an empty folder.
WORKLOADS: list[Callable[[Path], Rows]] = [cluster, node, catching_up, wire]
