"""What `supervisor maelstrom test` costs: messages a second, processor time, late deliveries, and the time to its verdict."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from glomers import NODE, command, environment

from . import REPOSITORY
from .hunt import own_seconds
from .report import Figure

SECONDS = 10
LATENCY_MS = 100
REQUESTS = 20_000
RATE = 1000


def start(folder: Path, words: list[str]) -> subprocess.Popen[str]:
    return subprocess.Popen(words, cwd=folder, env=environment(folder), stdout=subprocess.PIPE, text=True)


def messages_a_second(folder: Path, node: Path) -> float:
    report = json.loads(start(folder, command("echo", node, "--json", "--node-count", 5, "--time-limit", 3, "relay")).communicate()[0])
    return float(report["messages"] / report["seconds"])


def flood(folder: Path, node: Path, topology: str) -> tuple[float, float, list[float]]:
    """Returns the messages a second, the supervisor's share of one core, and how many milliseconds each gossip was late."""
    options = ["--node-count", 25, "--rate", 100, "--latency", LATENCY_MS, "--topology", topology, "--time-limit", SECONDS + 2]
    with start(folder, command("broadcast", node, "--json", *options, "flood")) as process:
        time.sleep(1)
        before = own_seconds(folder)
        time.sleep(SECONDS)
        share = 100 * (own_seconds(folder) - before) / SECONDS
        report = json.loads(process.communicate()[0])
    times = [int(line) for log in (folder / report["logs"]).iterdir() for line in log.read_text().split()]
    return report["messages"] / report["seconds"], share, sorted(took / 1000 - LATENCY_MS for took in times)


def verdict(folder: Path, workload: str, program: list[object], seconds: int = REQUESTS // RATE + 1) -> tuple[float, float]:
    """Returns the seconds from the time limit to the first line, with the nodes' start and the final reads, and the megabytes."""
    options = ["--node-count", 2, "--concurrency", "4n", "--rate", RATE, "--time-limit", seconds, "--", *program[1:]]
    began = time.monotonic()
    process = start(folder, command(workload, str(program[0]), *options))
    assert process.stdout is not None
    with process.stdout as output:
        first = output.readline()
        took = time.monotonic() - began - seconds
        rest = output.read()
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        raise RuntimeError(f"{workload}: the test is not valid:\n{first}{rest}")
    requests = int(rest.split()[1])
    if requests < REQUESTS:
        # Slow nodes keep the clients below the rate, so the test needs more time.
        return verdict(folder, workload, program, seconds * REQUESTS // requests + 2)
    return took, usage.ru_maxrss / 1000


def maelstrom(runs: int) -> Iterator[Figure]:
    with tempfile.TemporaryDirectory() as root:
        folder, node = Path(root), Path(root, "node")
        subprocess.run(["clang", "-O2", REPOSITORY / "Benchmarks/maelstrom/node.c", "-o", node], check=True)
        rates = tuple(messages_a_second(folder, node) for _ in range(runs))
        yield Figure("messages between 5 nodes that only pass them on", "supervisor", "a second", rates)
        # Challenge 3d allows 30 messages a request. A flood sends 24 along a tree, and 56 through the grid.
        for topology in ("tree4", "grid"):
            rates, shares, lateness = zip(*(flood(folder, node, topology) for _ in range(runs)))
            yield Figure(f"messages between 25 nodes at rate 100, {topology}", "supervisor", "a second", rates)
            yield Figure(f"the share of one core for these, {topology}", "supervisor", "%", shares)
            for name, share in [("median", 0.5), ("99th percentile", 0.99)]:
                late = tuple(times[int(share * len(times))] for times in lateness)
                yield Figure(f"a message of these is read late, {name}, {topology}", "supervisor", "ms", late)
        programs: dict[str, list[object]] = {"broadcast": [node, "flood"]}
        for workload in ["unique-ids", "pn-counter", "lin-kv", "kafka", "txn-rw-register"]:
            programs[workload] = [sys.executable, "-S", NODE, workload]
        for workload, program in programs.items():
            took, megabytes = verdict(folder, workload, program)
            yield Figure(f"the verdict on {REQUESTS:,} requests, after the time limit, {workload}", "supervisor", "s", (took,))
            yield Figure(f"the command's memory for it, {workload}", "supervisor", "MB", (megabytes,))
