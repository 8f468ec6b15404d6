"""How true distances and uplinks are among busy OpenDHT nodes, as a further node in each region sees them."""

from __future__ import annotations

import http.client
import itertools
import json
import re
import socket
import statistics
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any

from . import REPOSITORY
from .hunt import own_seconds
from .meshes import SupervisorMesh
from .report import Figure

REGIONS = 8
UPLINK = 1_000_000
WRITERS = 4


class World(SupervisorMesh):
    """OpenDHT nodes in all regions, followed by one Benchmarks/probe.py for each region."""

    @staticmethod
    def missing() -> str | None:
        return SupervisorMesh.missing() if World.find("dhtnode") else "dhtnode is not installed: apt-get install dhtnode"

    def form(self) -> None:
        # The hosts are shared, because OpenDHT replaces the loopback addresses in an answer by that of its sender.
        command = "dhtnode --service --port {{port}} --proxyserver {{port.http}} --bootstrap".split()
        command.append(f"127.0.0.1:{self.base_port + 1}")
        probe = {"command": [sys.executable, str(REPOSITORY / "Benchmarks/probe.py")]}
        plan = {
            "template": "none",
            "base_port": self.base_port,
            "worker": {"command": command, "ports": ["http"]},
            "mesh": {"links": "none"},
            "network": {"regions": "world", "uplink": f"{UPLINK}B/s"},
            "overrides": {f"node-{self.nodes + 1 + index}": probe for index in range(REGIONS)},
        }
        (self.directory / "cluster.yaml").write_text(json.dumps(plan))
        self.run("up", self.nodes + REGIONS, "--timeout", "2m")

    def round_trip(self, one: str, other: str) -> float:
        """Returns the milliseconds that the table promises."""
        return float(re.findall(r"takes ([\d.]+) ms", self.run("link", one, other))[0])


def order(probe: dict[str, Any], verb: str, targets: list[dict[str, Any]]) -> Any:
    with socket.create_connection(("127.0.0.1", probe["port"]), timeout=600) as connection:
        connection.sendall(json.dumps([verb, *(target["port"] for target in targets)]).encode() + b"\n")
        return json.loads(connection.makefile().readline())


def keep_busy(ports: list[int], done: threading.Event) -> None:
    """Stores values under ever new keys, so that the nodes keep searching."""
    for count, port in enumerate(itertools.cycle(ports)):
        if done.wait(0.1):
            return
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as client:
            client.request("POST", f"/key/{port}-{count}", '{"data":"aGVsbG8="}')
            client.getresponse().read()


def round_trips(world: World, probes: list[dict[str, Any]], nodes: list[dict[str, Any]], runs: int) -> Iterator[Figure]:
    with ThreadPoolExecutor(REGIONS) as threads:
        answers = list(threads.map(lambda probe: order(probe, "ping", nodes * runs), probes))
    excesses: list[float] = []
    good_pings = good_pairs = 0
    for probe, times in zip(probes, answers):
        table = {node["region"]: world.round_trip(probe["name"], node["name"]) for node in nodes[:REGIONS]}
        for index, node in enumerate(nodes):
            wanted = table[node["region"]]
            own = [took - wanted for took in times[index :: len(nodes)] if took is not None]
            tolerance = max(2, wanted / 20)
            good_pings += sum(abs(excess) <= tolerance for excess in own)
            good_pairs += bool(own) and abs(statistics.median(own)) <= tolerance
            excesses += own
    if not excesses:
        raise RuntimeError("no OpenDHT node has answered a ping")
    pairs, among = len(probes) * len(nodes), f"{len(nodes)} OpenDHT nodes"
    yield Figure(f"a ping takes longer than the table says, {among}", world.program, "ms", tuple(excesses))
    yield Figure(f"pings within 5 % or 2 ms, {among}", world.program, "%", (100 * good_pings / pairs / runs,))
    yield Figure(f"pairs of nodes whose median is within that, {among}", world.program, "%", (100 * good_pairs / pairs,))


def internet(count: int, runs: int) -> Iterator[Figure]:
    world, done, among = World(count), threading.Event(), f"{count} OpenDHT nodes"
    with world, ThreadPoolExecutor(WRITERS) as threads:
        before = world.status()
        nodes, probes = before["nodes"][:count], before["nodes"][count:]
        began, used = time.monotonic(), own_seconds(world.directory)
        writers = [threads.submit(keep_busy, [node["ports"]["http"] for node in nodes[first::WRITERS]], done) for first in range(WRITERS)]
        try:
            yield from round_trips(world, probes, nodes, runs)
            rates = [sum(order(probe, "upload", [other for other in probes if other != probe])) for probe in probes[:runs]]
        finally:
            done.set()
        for writer in writers:
            writer.result()
        shares = tuple(100 * rate / UPLINK for rate in rates)
        yield Figure(f"seven streams together, of their uplink of 1 MB/s, {among}", world.program, "%", shares)
        seconds, after = time.monotonic() - began, world.status()
        messages, late = (after["lateness"][name] - before["lateness"][name] for name in ("messages", "late"))
        yield Figure(f"messages meanwhile, {among}", world.program, "a second", (messages / seconds,))
        yield Figure(f"messages that `status` calls late, {among}", world.program, "%", (100 * late / messages,))
        share = 100 * (own_seconds(world.directory) - used) / seconds
        yield Figure(f"the supervisor's share of one core, {among}", world.program, "%", (share,))
