"""How the time of each everyday verb grows with the number of nodes in a partial mesh."""

from __future__ import annotations

import time
from collections.abc import Iterator

from processes import proportional_bytes

from .meshes import PartialMesh
from .report import Figure


def _day(nodes: int) -> Iterator[tuple[str, str, float]]:
    """Yields the name, the unit and the value of each figure of one cluster. `add` brings the last node."""
    mesh = PartialMesh(nodes)
    mesh.nodes -= 1

    def timed(command: str, remark: str = "") -> tuple[str, str, float]:
        start = time.perf_counter()
        mesh.run(*command.split())
        return f"`{command}`{remark}", "ms", 1000 * (time.perf_counter() - start)

    with mesh:
        yield "`up`", "ms", 1000 * mesh.formation_seconds
        yield from map(timed, ("add", "status", "send"))
        mesh.run("wait", "--converged")
        yield timed("up --update", " without a change")
        yield "memory of the daemon (PSS)", "MB", proportional_bytes(mesh.status()["supervisor"]["pid"]) / 1e6
        with (mesh.directory / "cluster.yaml").open("a") as file:
            file.write("worker: {env: {EDITED: 1}}\n")
        yield timed("up --update", " of all nodes")
        yield timed("down")


def scale(sizes: list[int], runs: int) -> Iterator[Figure]:
    samples: dict[tuple[str, str], dict[int, list[float]]] = {}
    for nodes in sizes * runs:
        for what, unit, value in _day(nodes):
            samples.setdefault((what, unit), {}).setdefault(nodes, []).append(value)
    for (what, unit), by_size in samples.items():
        for nodes, values in by_size.items():
            yield Figure(f"{what}, {nodes:,} nodes", PartialMesh.program, unit, tuple(values))
