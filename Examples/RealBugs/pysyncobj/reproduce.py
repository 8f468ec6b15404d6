"""Shows two ways in which three nodes of PySyncObj lose an acknowledged write.

Exits with 0 if both lose the write, and neither of their controls does.
"""

import multiprocessing
import os
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from importlib.metadata import version
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf  # type: ignore[import-not-found]
from pysyncobj.batteries import ReplList  # type: ignore[import-not-found]

ADDRESSES = {f"127.0.0.1:{port}" for port in (14001, 14002, 14003)}
RESULT_NAMES = {code: name for name, code in vars(FAIL_REASON).items() if name.isupper()}
#: The first bug needs a tick between two chunks of a snapshot, which depends on the scheduler.
MAX_TRIES = 5
TIMEOUT_SECONDS = 60


def wait_for(event: str, has_happened: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not has_happened():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {event}")
        time.sleep(0.02)


def hold_snapshot() -> None:
    """Runs in the child that PySyncObj forks for a snapshot. The delay stands in for a large state or a slow disk."""
    Path("snapshot-began").touch()
    wait_for("the release of the snapshot", lambda: not Path("hold").exists())


def serve(address: str, folder: Path, pipe: Connection) -> None:
    """Runs a replicated list, and answers the script's requests."""
    os.setpgrp()
    os.chdir(folder)
    os.register_at_fork(after_in_child=hold_snapshot)
    values = ReplList()
    config = SyncObjConf(journalFile="journal", fullDumpFile="dump", connectionRetryTime=0.3, connectionTimeout=TIMEOUT_SECONDS)
    if address != max(ADDRESSES):
        # The highest address should lead first. No peer dials it, so no log entries queue up in its sockets while it is paused.
        config.raftMinTimeout = 2.5
        config.raftMaxTimeout = 4
    raft = SyncObj(address, ADDRESSES - {address}, config, [values])
    results: dict[str, str] = {}
    requests: dict[str, Callable[..., object]] = {
        "append": lambda value: values.append(value, callback=lambda _, code: results.update({value: RESULT_NAMES[code]})),
        "result": results.pop,
        "has result": lambda value: value in results,
        "has": lambda value: value in values.rawData(),
        "leads": raft._isLeader,
        "journal length": raft._getRaftLogSize,
        "snapshot": raft.forceLogCompaction,
    }
    while True:
        request, arguments = pipe.recv()
        pipe.send(requests[request](*arguments))


class Node:
    def __init__(self, address: str, folder: Path) -> None:
        self.address = address
        self.folder = folder
        self.start()

    def start(self) -> None:
        self.pipe, far_end = multiprocessing.Pipe()
        self.process = multiprocessing.Process(target=serve, args=(self.address, self.folder, far_end), daemon=True)
        self.process.start()
        far_end.close()

    def send_signal(self, number: int) -> None:
        """Signals the node, and the child that writes its snapshot."""
        assert self.process.pid is not None
        with suppress(ProcessLookupError):  # The clean-up after an error may find the node dead.
            os.killpg(self.process.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)
        self.process.join(TIMEOUT_SECONDS)

    def ask(self, request: str, *arguments: str) -> Any:
        self.pipe.send((request, arguments))
        return self.pipe.recv()

    def result_of(self, value: str) -> str:
        wait_for("the result of a write", lambda: self.ask("has result", value))
        return str(self.ask("result", value))

    def commits(self, value: str) -> bool:
        self.ask("append", value)
        return self.result_of(value) == "SUCCESS"


@contextmanager
def running_cluster() -> Iterator[list[Node]]:
    with ExitStack() as cleanup:
        nodes = []
        for address in ADDRESSES:
            nodes.append(Node(address, Path(cleanup.enter_context(tempfile.TemporaryDirectory()))))
            cleanup.callback(nodes[-1].kill)
        replicate("first", nodes)
        yield nodes


def replicate(value: str, nodes: list[Node]) -> None:
    """Returns when a leader has acknowledged the value, and all these nodes have applied it."""
    wait_for("a leader to commit a write", lambda: any(node.ask("leads") and node.commits(value) for node in nodes))
    wait_for("all nodes to apply a write", lambda: all(node.ask("has", value) for node in nodes))


def count_copies_of_x(nodes: list[Node]) -> int:
    replicate("last", nodes)  # A node that has applied a later write is not merely lagging.
    return sum(node.ask("has", "X") for node in nodes)


def deposed_leader_loses_write(label: str, needs_snapshot: bool) -> bool:
    with running_cluster() as nodes:
        for _ in range(20):  # Random values compress badly, so the snapshot has several chunks.
            replicate(os.urandom(25_000).hex(), nodes)
        *others, old_leader = sorted(nodes, key=lambda node: node.ask("leads"))
        for node in others:
            node.kill()
        length = old_leader.ask("journal length")
        old_leader.ask("append", "X")
        wait_for("X to reach the leader's journal", lambda: old_leader.ask("journal length") > length)
        old_leader.send_signal(signal.SIGSTOP)

        for node in others:
            node.start()
        for number in range(5):
            replicate(f"new {number}", others)
        if needs_snapshot:
            for node in others:
                node.ask("snapshot")
            wait_for("the compaction", lambda: all(node.ask("journal length") < 10 for node in others))

        old_leader.send_signal(signal.SIGCONT)
        wait_for("the old leader to step down", lambda: not old_leader.ask("leads"))
        copies = count_copies_of_x(nodes)
        result = old_leader.result_of("X") if old_leader.ask("has result", "X") else "no result"
    print(f"{label}: the write got {result}, and {copies} of 3 nodes have it")
    return result == "SUCCESS" and copies == 0


def crash_loses_write(label: str, compacts: bool) -> bool:
    with running_cluster() as nodes:
        for node in nodes:
            (node.folder / "hold").touch()
            node.ask("snapshot")
        wait_for("the snapshots to begin", lambda: all((node.folder / "snapshot-began").exists() for node in nodes))
        replicate("X", nodes)

        lengths = {node: node.ask("journal length") for node in nodes}
        if not compacts:
            for node in nodes:
                node.process.kill()  # The node's child survives, and completes the snapshot.
        for node in nodes:
            (node.folder / "hold").unlink()
        wait_for("the snapshots", lambda: all((node.folder / "dump").exists() for node in nodes))
        if compacts:
            wait_for("the compaction", lambda: all(node.ask("journal length") < lengths[node] for node in nodes))
            replicate("compacted", nodes)  # The journal is rewritten entry by entry, and is complete before the next write.

        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        copies = count_copies_of_x(nodes)
    print(f"{label}: the write got SUCCESS, and {copies} of 3 nodes have it")
    return copies < len(nodes)


if __name__ == "__main__":
    print("PySyncObj", version("pysyncobj"))
    as_expected = [
        any(deposed_leader_loses_write("a deposed leader gets a snapshot", needs_snapshot=True) for _ in range(MAX_TRIES)),
        not deposed_leader_loses_write("control, it gets log entries", needs_snapshot=False),
        crash_loses_write("all nodes are killed before the compaction", compacts=False),
        not crash_loses_write("control, they are killed after it", compacts=True),
    ]
    sys.exit(0 if all(as_expected) else 1)
