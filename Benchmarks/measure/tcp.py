"""The wire's TCP against the kernel's: Benchmarks/flow.py runs in a cluster, and then behind Benchmarks/router.py."""

from __future__ import annotations

import itertools
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import REPOSITORY
from .meshes import SupervisorMesh
from .report import Figure

FLOW = [sys.executable, str(REPOSITORY / "Benchmarks/flow.py")]
ROUND_TRIPS = (20, 96, 338)
MEGABITS = (10, 40, 100)
SIZES = (1_000, 100_000, 1_000_000, 10_000_000)
#: Each share of lost packets, with a size at which several are lost.
LOSSES = ((0.001, 10_000_000), (0.02, 1_000_000), (0.05, 300_000))
START_SECONDS = 30


@dataclass(frozen=True)
class Line:
    #: In milliseconds; None for the regions of the world.
    round_trip: int | None
    megabits: int
    loss: float = 0

    def __str__(self) -> str:
        distance = f"{self.round_trip} ms" if self.round_trip else "eight regions"
        return f"{distance}, {self.megabits} Mbit/s" + (f", {self.loss * 100:g} % lost" if self.loss else "")


class Hosts:
    """Running copies of flow.py, counted from 0."""

    def __init__(self, folder: Path, addresses: list[str]) -> None:
        self.folder, self.addresses = folder, addresses
        deadline = time.monotonic() + START_SECONDS
        while len(list(folder.glob("*.orders"))) < len(addresses):
            if time.monotonic() > deadline:
                raise TimeoutError("flow.py has not started on all hosts")
            time.sleep(0.05)

    def order(self, host: int, *words: object) -> float:
        with socket.socket(socket.AF_UNIX) as link:
            link.connect(str(self.folder / f"node-{host + 1}.orders"))
            link.sendall(json.dumps(words).encode() + b"\n")
            return float(link.makefile().readline())

    def order_pairs(self, name: str, *words: object) -> tuple[float, ...]:
        """Gives every second host the order at once, with the next host as its peer."""
        senders = range(0, len(self.addresses), 2)
        with ThreadPoolExecutor(len(senders)) as threads:
            return tuple(threads.map(lambda host: self.order(host, name, self.addresses[host + 1], *words), senders))

    def tree(self, degree: int, root: int = 0) -> dict[str, Any]:
        children = range(len(self.addresses))[root * degree + 1 :][:degree]
        return {self.addresses[child]: self.tree(degree, child) for child in children}


Network = Callable[[int, Line], AbstractContextManager[Hosts]]


class Flows(SupervisorMesh):
    def __init__(self, count: int, line: Line) -> None:
        super().__init__(count)
        self.line = line

    def form(self) -> None:
        plan = {
            "template": "none",
            "hosts": "separate",
            "worker": {"command": [*FLOW, str(self.directory)], "port": 7000},
            "health": {"check": "none"},
            "mesh": {"links": "none"},
            "network": {"uplink": f"{self.line.megabits * 125}KB/s", **({} if self.line.round_trip else {"regions": "world"})},
        }
        (self.directory / "cluster.yaml").write_text(json.dumps(plan))
        self.run("up", self.nodes)
        if self.line.round_trip:
            self.run("link", "all", "all", f"--delay={self.line.round_trip // 2}ms", f"--packet-loss={self.line.loss * 100:g}%")

    def delay(self, one: int, other: int) -> float:
        """Returns the seconds of one way between two hosts in regions."""
        return 0 if one == other else float(re.findall(r"takes ([\d.]+) ms", self.run("link", one + 1, other + 1))[0]) / 2000


@contextmanager
def wire(count: int, line: Line) -> Iterator[Hosts]:
    cluster = Flows(count, line)
    with cluster:
        yield Hosts(cluster.directory, [node["host"] for node in cluster.status()["nodes"]])


@contextmanager
def kernel(count: int, line: Line) -> Iterator[Hosts]:
    if line.round_trip:
        delays = [[line.round_trip / 2000] * count] * count
    else:
        cluster = Flows(count, line)
        with cluster:
            delays = [[cluster.delay(one, other) for other in range(count)] for one in range(count)]
    network = json.dumps({"delays": delays, "rate": line.megabits * 125_000, "loss": line.loss})
    router = [sys.executable, str(REPOSITORY / "Benchmarks/router.py"), network]
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen([*router, *FLOW, folder], stdin=subprocess.PIPE):
        yield Hosts(Path(folder), [f"10.0.0.{host + 1}" for host in range(count)])


def missing() -> str | None:
    if os.geteuid() != 0 or not os.path.exists("/dev/net/tun"):
        return "the router needs root and /dev/net/tun"
    return SupervisorMesh.missing() if shutil.which("ip") else "ip is not installed: apt-get install iproute2"


def transfers(network: Network, runs: int) -> Iterator[Figure]:
    for round_trip, megabits in itertools.product(ROUND_TRIPS, MEGABITS):
        with network(2, line := Line(round_trip, megabits)) as hosts:
            for size in SIZES:
                times = tuple(1000 * hosts.order_pairs("transfer", size)[0] for _ in range(runs))
                yield Figure(f"{size // 1000:,} kB at {line}", network.__name__, "ms", times)


def losses(network: Network, runs: int) -> Iterator[Figure]:
    """Chance decides much here, so each run has nine pairs of hosts."""
    for round_trip, megabits, (loss, size) in itertools.product(ROUND_TRIPS, MEGABITS, LOSSES):
        with network(18, line := Line(round_trip, megabits, loss)) as hosts:
            times = tuple(seconds for _ in range(runs) for seconds in hosts.order_pairs("transfer", size))
            yield Figure(f"{size // 1000:,} kB at {line}", network.__name__, "s", times)


def beginnings(network: Network, runs: int) -> Iterator[Figure]:
    with network(2 * runs, line := Line(174, 1)) as hosts:
        for what, port in (("a connect", 7000), ("a refusal", 7001)):
            times = tuple(1000 * seconds for seconds in hosts.order_pairs("connect", port))
            yield Figure(f"{what} at {line}", network.__name__, "ms", times)
        sizes = tuple(size / 1000 for size in hosts.order_pairs("fill"))
        yield Figure(f"accepted in the first second at {line}", network.__name__, "kB", sizes)


def broadcasts(network: Network, runs: int) -> Iterator[Figure]:
    with network(16, line := Line(None, 8)) as hosts:
        for how, degree in (("by a binary tree", 2), ("directly", 15)):
            times = tuple(hosts.order(0, "spread", hosts.tree(degree), 64_000) for _ in range(runs))
            yield Figure(f"64 kB to 15 nodes {how}, in {line}", network.__name__, "s", times)


def tcp(runs: int) -> Iterator[Figure]:
    for measure in (beginnings, broadcasts, transfers, losses):
        for pair in zip(list(measure(kernel, runs)), list(measure(wire, runs))):
            yield from pair
