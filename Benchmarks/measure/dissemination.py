"""How fast transactions reach every node's file: many at once, and one at a time."""

from __future__ import annotations

import time
from contextlib import ExitStack

from wire import open_socket

from .files import Growth
from .load import Contender, Run, pump
from .meshes import Mesh, SupervisorMesh
from .report import Figure
from .wire import Client, transactions

#: Each new mesh gets the same transactions, because making them takes longer than storing them.
_FRAMES: list[bytes] = []


def _bytes_per_transaction(mesh: Mesh, client: Client, growth: Growth, frames: list[bytes]) -> int:
    """Stores the first two of `frames`, and returns by how much the second made each file grow."""
    sizes = []
    for frame in frames[:2]:
        client.send(frame)
        time.sleep(0.5)  # until every file is written in full, whatever its format
        growth.wait(1)
        sizes.append({pool.stat().st_size for pool in mesh.pools()})
    if any(len(size) != 1 for size in sizes):
        raise RuntimeError(f"the nodes' files differ in size: {sizes}")
    return sizes[1].pop() - sizes[0].pop()


def verify(mesh: Mesh, count: int) -> None:
    """Raises RuntimeError unless each node's file has so many transactions."""
    for pool in mesh.pools():
        stored = pool.read_bytes().count(b'"hash"')
        if stored != count:
            raise RuntimeError(f"{pool.parent.name} stored {stored} transactions of {count}")


def _store(mesh: Mesh, count: int) -> Run:
    """Times transactions from the first byte sent, on one connection, until all are in all files."""
    _FRAMES.extend(transactions(count + 2 - len(_FRAMES)))
    with Growth(mesh.pools()) as growth, Client(mesh.port(1)) as client:
        step = _bytes_per_transaction(mesh, client, growth, _FRAMES)
    with open_socket(mesh.port(1), timeout=60)[0] as socket, ExitStack() as stack:
        pools = [stack.enter_context(pool.open()).fileno() for pool in mesh.pools()]
        run = pump(_FRAMES[2 : count + 2], socket.fileno(), pools, mesh.pools()[0].stat().st_size + count * step)
    verify(mesh, count + 2)
    return run


def stored_per_second(mesh: Mesh, count: int) -> float:
    return count / _store(mesh, count).seconds


def throughput(kind: type[Mesh], nodes: int) -> Contender:
    def send(count: int) -> Run:
        with kind(nodes) as mesh:
            return _store(mesh, count)

    return Contender(f"transactions stored on all {nodes} nodes", kind.program, send)


def recording(nodes: int, count: int, runs: int) -> list[Figure]:
    """The same while messages are recorded, and while they are not, in turns."""
    samples: dict[str, list[float]] = {"not recorded": [], "recorded": []}
    for _ in range(runs):
        for how, taken in samples.items():
            with SupervisorMesh(nodes) as mesh:
                if how == "recorded":
                    mesh.run("messages")  # from now on, for a minute
                taken.append(stored_per_second(mesh, count))
    what = f"transactions stored on all {nodes} nodes, {count:,} in all, messages "
    return [Figure(what + how, SupervisorMesh.program, "/s", tuple(taken)) for how, taken in samples.items()]


def latency(kind: type[Mesh], nodes: int, count: int) -> Figure:
    """Milliseconds from sending one transaction to one node until all files hold it, the mesh being idle otherwise."""
    frames = transactions(count + 2)
    samples = []
    with kind(nodes) as mesh, Growth(mesh.pools()) as growth, Client(mesh.port(1)) as client:
        step = _bytes_per_transaction(mesh, client, growth, frames)
        size = mesh.pools()[0].stat().st_size
        for frame in frames[2:]:
            size += step
            start = time.perf_counter()
            client.send(frame)
            growth.wait(size)
            samples.append((time.perf_counter() - start) * 1000)
        verify(mesh, count + 2)
    return Figure(f"one transaction to all {nodes} nodes", kind.program, "ms", tuple(samples))
