"""What an open page costs a mesh under load, and how smoothly it draws one."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path

from tab import PROJECTOR, Tab, tab

from .dissemination import stored_per_second
from .meshes import SupervisorMesh
from .report import Figure

COUNT_FRAMES = "window.drawn = []; requestAnimationFrame(function count(time) { drawn.push(time); requestAnimationFrame(count); })"


def show(browser: Tab, mesh: SupervisorMesh) -> None:
    browser.open(mesh.run("ui").strip(), PROJECTOR)
    browser.wait("document.body.innerText.includes('Formed')")
    browser.rest(2)


def page(count: int, runs: int) -> Iterator[Figure]:
    with tempfile.TemporaryDirectory(prefix="page-") as profile, tab(Path(profile)) as browser:
        stored: dict[str, list[float]] = {"no page": [], "a page": []}
        for _ in range(runs):
            for how, samples in stored.items():
                with SupervisorMesh(10) as mesh:
                    if how == "a page":
                        show(browser, mesh)
                    samples.append(stored_per_second(mesh, count))
                    browser.open("about:blank")
                    browser.rest(0.5)
        for how, samples in stored.items():
            yield Figure(f"transactions stored on all 10 nodes, {count:,} in all, {how} open", "supervisor", "/s", tuple(samples))
        with SupervisorMesh(50) as mesh:
            show(browser, mesh)
            browser.value(COUNT_FRAMES)
            rates = []
            for _ in range(runs):
                browser.value("drawn.length = 0")
                mesh.run("bench", "broadcast", "--in-place", "--rate", 100, "--seconds", 3)
                rates.append(browser.value("1000 * (drawn.length - 1) / (drawn.at(-1) - drawn[0])"))
        yield Figure("frames of the page, 50 nodes, 100 transactions a second", "supervisor", "/s", tuple(rates))
