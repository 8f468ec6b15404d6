"""How long a node takes to get the transactions that it lacks, beside a new Redis replica with the same texts in a set."""

from __future__ import annotations

import json
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from eventually import eventually
from processes import free_base_port

from .meshes import Mesh, SupervisorMesh
from .pool import seconds_until_listening
from .report import Figure, note
from .wire import data

#: Without the last setting, Redis waits five seconds for further replicas before it sends anything.
REDIS_SETTINGS = ["--bind", "127.0.0.1", "--save", "", "--repl-diskless-sync-delay", "0"]
TIMEOUT_SECONDS = 120


def texts(count: int, digit: str = "0") -> list[str]:
    return [json.dumps(transaction, separators=(",", ":")) for transaction in data(count, digit)]


def write_pool(path: Path, lines: list[str]) -> None:
    path.write_text("[\n" + ",\n".join(lines) + "\n]\n" if lines else "[]\n")


def _seconds(pools: list[list[str]], verb: str) -> float:
    """Starts a node with each pool, apart from each other, and times a verb until all files have everything."""
    mesh = SupervisorMesh(len(pools))
    with mesh:
        mesh.run("stop", "all")
        for path, lines in zip(mesh.pools(), pools):
            write_pool(path, lines)
        if len(pools) > 1:
            mesh.run("partition", 1, 2)
        mesh.run("start", "all")
        # The files of the set-up must not compete for the disk.
        subprocess.run(["sync", *mesh.pools()], check=True)
        start = time.perf_counter()
        mesh.run(verb)
        mesh.run("wait", "--converged", "--timeout", f"{TIMEOUT_SECONDS}s")
        return time.perf_counter() - start


def redis_command(*words: str) -> bytes:
    return (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode()


@contextmanager
def redis_server(port: int, *options: str) -> Iterator[Callable[[bytes], bytes]]:
    """Runs a server, and yields a function that returns its one-line answer to a command."""
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="redis-"))
        command = ["redis-server", "--port", str(port), *REDIS_SETTINGS, *options]
        process = stack.enter_context(subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL))
        stack.callback(process.kill)
        seconds_until_listening(process, port)
        connection = stack.enter_context(socket.create_connection(("127.0.0.1", port)))
        answers = stack.enter_context(connection.makefile("rb"))

        def ask(request: bytes) -> bytes:
            connection.sendall(request)
            return answers.readline().strip()

        yield ask


def _redis_seconds(lines: list[str]) -> float:
    port = free_base_port(2) + 1
    with redis_server(port) as primary:
        for first in range(0, len(lines), 1000):
            primary(redis_command("SADD", "pool", *lines[first : first + 1000]))
        start = time.perf_counter()
        with redis_server(port + 1, "--replicaof", "127.0.0.1", str(port)) as replica:
            complete = f":{len(lines)}".encode()
            eventually(lambda: replica(redis_command("SCARD", "pool")) == complete, "the replica has all", TIMEOUT_SECONDS)
            return time.perf_counter() - start


def catching_up(count: int, runs: int, alone: bool) -> Iterator[Figure]:
    """Measures all cases in turns."""
    lines = texts(count)
    cases: dict[tuple[str, str], Callable[[], float]] = {
        ("a new node", "supervisor"): lambda: _seconds([lines], "add"),
        ("a node that lacks a tenth", "supervisor"): lambda: _seconds([lines, lines[: count * 9 // 10]], "heal"),
        ("two nodes with a half each", "supervisor"): lambda: _seconds([lines[::2], lines[1::2]], "heal"),
    }
    if not Mesh.find("redis-server"):
        note("Redis: skipped, redis-server is not installed: Benchmarks/install")
    elif not alone:
        cases["a new replica", "Redis"] = lambda: _redis_seconds(lines)
    rounds = [[measure() for measure in cases.values()] for _ in range(runs)]
    for (what, program), samples in zip(cases, zip(*rounds)):
        yield Figure(f"catching up with {count:,} transactions: {what}", program, "s", samples)
