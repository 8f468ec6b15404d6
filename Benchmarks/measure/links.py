"""What it costs a user's own programs that their links are observed."""

from __future__ import annotations

import json
import os
import shutil
import socket
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

from processes import kill, processes_of

from . import REPOSITORY, SUPPORT
from .compiling import compiled
from .meshes import ChildMesh, SupervisorMesh
from .naive import NODE_MODULES
from .report import Figure

#: The programs that form a mesh; each dials all others until it is linked.
NODE = ["node", str(SUPPORT / "programs/node.js")]


class OwnMesh(SupervisorMesh):
    """Nodes that run a program of the user's own."""

    def __init__(self, nodes: int, command: list[str], wire: str = "on") -> None:
        super().__init__(nodes)
        template = self.directory / "templates/node"
        template.mkdir(parents=True)
        (template / ".env.template").write_text("PORT={{port}}\nNAME={{name}}\n")
        (template / "known-peers.json.template").write_text("{{known_peers}}\n")
        known = list(range(1, nodes + 1))
        (self.directory / "cluster.yaml").write_text(
            f"base_port: {self.base_port}\nwire: {wire}\nworker: {json.dumps({'command': command})}\n"
            f"mesh: {{known_peers: {known}}}\n"
        )

    def form(self) -> None:
        self.run("up", self.nodes)


class PeerMesh(OwnMesh):
    """Two nodes that run Benchmarks/peer.c; the second measures its connections to others."""

    def __init__(self, program: Path, wire: str) -> None:
        super().__init__(2, [str(program)], wire)

    def measure(self, what: str, count: int, port: int | None = None) -> float:
        """The seconds that something takes between the second node and the first, or a node at another port."""
        with socket.create_connection(("127.0.0.1", self.port(2)), timeout=60) as connection:
            connection.sendall(f"measure {what} {port or self.port(1)} {count}\n".encode())
            if answer := connection.makefile().readline():
                return float(answer)
        raise RuntimeError(f"the node that measures {what} has exited")


def links(runs: int) -> Iterator[Figure]:
    """Compares relayed connections with direct ones, in turns."""
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="peer-")))
        if (peer := compiled("wire", REPOSITORY / "Benchmarks/peer.c", directory)) is None:
            return
        relayed, direct = (stack.enter_context(PeerMesh(peer, wire)) for wire in ("on", "off"))
        echoes, messages, megabytes, connects = 5_000, 500_000, 1_000, 300
        # To the first node of the other mesh a connection is direct, but the supervisor has looked at it.
        ways = {"direct": (direct, None), "observed": (relayed, None), "looked at": (relayed, direct.port(1))}
        taken: dict[tuple[str, str], list[float]] = {}
        for run in range(runs + 1):
            for way, (mesh, port) in ways.items():
                sample = {"a connect": mesh.measure("connects", connects, port) * 1e6}
                if way != "looked at":
                    sample |= {
                        "a message of 100 bytes and its answer": mesh.measure("echoes", echoes) * 1e6,
                        "a message of 100 bytes from `sendmsg` and its answer": mesh.measure("sendmsg-echoes", echoes) * 1e6,
                        "bytes in one direction": megabytes / 1000 / mesh.measure("megabytes", megabytes),
                        "messages of 100 bytes in one direction": messages / mesh.measure("messages", messages),
                    }
                for what, value in sample.items():
                    if run > 0:  # the first one warms up
                        taken.setdefault((what, way), []).append(value)
    units = {"bytes in one direction": "GB/s", "messages of 100 bytes in one direction": "/s"}
    names = {"direct": "direct link (`wire: off`)", "observed": "observed link", "looked at": "connection to no node"}
    for (what, way), samples in sorted(taken.items()):
        yield Figure(what, names[way], units.get(what, "µs"), tuple(samples))


def datagrams(runs: int) -> Iterator[Figure]:
    """Compares observed datagrams with direct ones, in turns."""
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="peer-")))
        if (peer := compiled("wire", REPOSITORY / "Benchmarks/peer.c", directory)) is None:
            return
        ways = {"direct link (`wire: off`)": "off", "observed link": "on"}
        meshes = {way: stack.enter_context(PeerMesh(peer, wire)) for way, wire in ways.items()}
        echoes, flood = 5_000, 64_000
        taken: dict[tuple[str, str, str], list[float]] = {}
        for _ in range(runs + 1):
            for way, mesh in meshes.items():
                sample = {
                    ("a datagram of 100 bytes and its answer", "µs"): mesh.measure("datagram-echoes", echoes) * 1e6,
                    ("datagrams in one direction, from `sendto`", "/s"): flood / mesh.measure("datagrams", flood),
                    ("datagrams in one direction, from `sendmmsg`", "/s"): flood / mesh.measure("batches", flood),
                }
                for (what, unit), value in sample.items():
                    taken.setdefault((what, way, unit), []).append(value)
    for (what, way, unit), samples in sorted(taken.items()):
        yield Figure(what, way, unit, tuple(samples[1:]))  # the first one warms up


class HostsMesh(SupervisorMesh):
    """Built-in nodes whose links are observed, on shared or separate hosts."""

    def __init__(self, nodes: int, hosts: str) -> None:
        super().__init__(nodes)
        setting = "hosts: separate" if hosts == "separate" else "wire: all"
        (self.directory / "cluster.yaml").write_text(f"base_port: {self.base_port}\n{setting}\n")

    def form(self) -> None:
        self.run("up", self.nodes)


def hosts(nodes: int, runs: int) -> list[Figure]:
    """Seconds until a mesh is formed on separate hosts and on shared ones, in turns; the first run is not counted."""
    samples: dict[str, list[float]] = {"shared": [], "separate": []}
    for run in range(runs + 1):
        for kind in sorted(samples, reverse=run % 2 == 1):
            with HostsMesh(nodes, kind) as mesh:
                samples[kind].append(mesh.formation_seconds)
    return [Figure(f"observed mesh of {nodes} formed", f"`hosts: {kind}`", "s", tuple(taken[1:])) for kind, taken in samples.items()]


class ByHand(ChildMesh):
    """The same programs as in an OwnMesh, started by a loop in a shell."""

    program = "a loop in a shell"

    def __init__(self, nodes: int) -> None:
        super().__init__(nodes)
        self._links = 0

    def form(self) -> None:
        addresses = json.dumps([f"ws://localhost:{self.port(number)}" for number in range(1, self.nodes + 1)])
        for number in range(1, self.nodes + 1):
            folder = self.directory / f"node-{number}"
            folder.mkdir()
            (folder / "known-peers.json").write_text(addresses)
        loop = (
            f"for n in $(seq {self.nodes}); do "
            f"(cd node-$n; PORT=$(({self.base_port} + n)) NAME=node-$n exec {' '.join(NODE)}) & done; wait"
        )
        start = time.perf_counter()
        self._start(["sh", "-c", loop], cwd=self.directory, env=os.environ | {"NODE_PATH": str(NODE_MODULES)})
        self._read_until(lambda: self._links == self.nodes * (self.nodes - 1), timeout=120)
        self.formation_seconds = time.perf_counter() - start

    def _said(self, index: int, chunk: bytes) -> None:
        self._links += chunk.count(b"linked")

    def end(self) -> None:
        kill(processes_of(self.directory))
        super().end()


def formation(nodes: int, runs: int) -> list[Figure]:
    """Seconds until programs of the user's own are all linked; the first, cold run is not counted."""
    os.environ.setdefault("NODE_PATH", str(NODE_MODULES))
    samples: dict[str, list[float]] = {}
    for _ in range(runs + 1):
        for name, mesh in (
            ("`supervisor up`", OwnMesh(nodes, NODE)),
            ("`supervisor up` with `wire: off`", OwnMesh(nodes, NODE, "off")),
            (ByHand.program, ByHand(nodes)),
        ):
            with mesh:
                samples.setdefault(name, []).append(mesh.formation_seconds)
    return [
        Figure(f"{nodes} programs on Node's ws linked with each other", name, "s", tuple(taken[1:]))
        for name, taken in samples.items()
    ]


def missing() -> str | None:
    """Why programs on Node cannot be started here, or None."""
    if shutil.which("node") and (NODE_MODULES / "ws").is_dir():
        return None
    return "the programs need Node and ws: apt-get install nodejs node-ws"
