#!/usr/bin/env python3
"""Makes the pictures of the README: python Tests/Support/harness/pictures.py, after a release build.

Each picture shows one moment of a real mesh, so they look alike each time and never quite the same.
"""

from __future__ import annotations

import tempfile
from pathlib import Path

from cluster import REPOSITORY, Cluster
from tab import Tab, tab

FOLDER = REPOSITORY / "docs/pictures"
SIZE = (1280, 800, 1)

#: Each node is linked with few others, so that a transaction needs several steps.
SPARSE = "mesh:\n  topology: partial\n  degree: 3\n"


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(Path(folder) / "mesh", SPARSE)
        try:
            cluster.do("up", 9)
            with tab(Path(folder) / "profile") as page:
                address = cluster.do("ui").strip()
                take_wave(page, address)
                take_partition(page, address, cluster)
        finally:
            cluster.close()


def open_page(page: Tab, address: str, theme: str) -> None:
    page.open(address.replace("#", f"?theme={theme}#"), SIZE)
    page.wait("document.querySelectorAll('[data-node][data-state=ready]').length === 9")
    page.wait("document.getElementById('converged').textContent === 'Converged'")


def send(page: Tab, node: int, reaches: str) -> None:
    page.value(f"source.act('send', {{ node: 'node-{node}' }})")
    page.wait(f"document.querySelector('.items small')?.textContent === '{reaches}'")


def take_wave(page: Tab, address: str) -> None:
    """A transaction that has reached about half of the nodes."""
    open_page(page, address, "light")
    send(page, 4, "9/9")
    page.rest(2)
    page.value("source.act('send', { node: 'node-1' })")
    page.wait("mesh.waves.length === 2 && document.querySelector('.items small').textContent === '9/9'")
    page.value(
        "(() => { const wave = mesh.waves.at(-1), times = [...wave.stored.values()].sort((a, b) => a - b);"
        " player.pause(); player.seek(Math.min(film.positionOf(times[4]) + 0.4, film.positionOf(times[5]) - 0.01)); })()"
    )
    page.rest(0.5)
    page.picture(FOLDER / "wave.png")


def take_partition(page: Tab, address: str, cluster: Cluster) -> None:
    """Two groups that have heard of different transactions."""
    open_page(page, address, "dark")
    cluster.do("partition", "1,2,3,4", "5,6,7,8,9")
    page.wait("document.getElementById('formed').textContent.startsWith('Partitioned')")
    page.rest(2)
    send(page, 2, "4/9")
    page.rest(2)
    page.value("source.act('send', { node: 'node-7' })")
    page.wait("document.querySelector('.items small')?.textContent === '5/9'")
    page.rest(2)
    page.picture(FOLDER / "partition.png")


if __name__ == "__main__":
    main()
