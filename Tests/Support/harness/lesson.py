#!/usr/bin/env python3
"""Gives the lesson, and saves it as docs/lesson.html: python Tests/Support/harness/lesson.py, after a release build."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import REPOSITORY, Cluster
from eventually import eventually
from tab import Tab, tab

SAVED = REPOSITORY / "docs/lesson.html"
STEPS = 9


class LessonCluster(Cluster):
    """The cluster that `supervisor lesson` makes in the directory of another."""

    def __init__(self, outer: Cluster) -> None:
        answer = json.loads(outer.do("lesson", "--json"))
        self.url, self.directory = answer["url"], Path(answer["directory"])
        self.base_port = self.node(1)["port"] - 1


@contextmanager
def lesson_in(outer: Cluster) -> Iterator[LessonCluster]:
    cluster = LessonCluster(outer)
    try:
        yield cluster
    finally:
        cluster.close()


def sentence(page: Tab, step: int) -> str:
    """What the page says once it has played a step."""
    page.wait(f"document.querySelector('#caption:not(.busy) small')?.textContent.startsWith('{step} of')", within=120)
    return page.text("#caption span")


def start(page: Tab) -> None:
    """Plays the first step once the page offers it."""
    page.wait("document.querySelector('#caption:not([hidden]) .primary')?.textContent.startsWith('Start')")
    page.press("ArrowRight")


def save(page: Tab, folder: Path) -> Path:
    page.ask("Page.setDownloadBehavior", behavior="allow", downloadPath=str(folder))
    page.click("#save")
    return eventually(lambda: next((file for file in folder.glob("*.html") if file.stat().st_size), None), "the file is saved")


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        with lesson_in(Cluster(folder)) as cluster, tab(folder / "profile") as page:
            page.open(cluster.url)
            start(page)
            for step in range(1, STEPS + 1):
                print(sentence(page, step))
                assert not page.count("#caption.bad")
                page.press("ArrowRight")
            text = save(page, folder).read_text()
        assert name not in text
        SAVED.write_text(text)


if __name__ == "__main__":
    main()
