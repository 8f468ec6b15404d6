"""The fixture `cluster`, and the logs and the page in the report of a failed test. pytest finds this by its entry point."""

from __future__ import annotations

import re
import tempfile
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any

import pytest

from . import Cluster, SupervisorError


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "cluster(nodes, directory, options): changes the fixture `cluster`")


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A formed, temporary copy of the cluster whose cluster.yaml is nearest above the test's file."""
    marker = request.node.get_closest_marker("cluster") or pytest.mark.cluster.mark
    root = request.config.rootpath
    nearest = next((folder for folder in request.path.parents if (folder / "cluster.yaml").exists()), root)
    arguments = {**marker.kwargs, "directory": root / marker.kwargs.get("directory", nearest)}
    try:
        started = Cluster(*marker.args, **arguments)
    except SupervisorError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with started:
        yield started


# `tryfirst` makes this the outermost wrapper, which sees a report after `xfail` has changed it.
@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    report = (yield).get_result()
    if not report.failed:
        return
    for running in Cluster.running:
        section = ("supervisor", _keep_evidence(running, item.name))
        # A section of the traceback also reaches the JUnit file.
        if hasattr(report.longrepr, "addsection"):
            report.longrepr.addsection(*section)
        else:
            report.sections.append(section)


def _keep_evidence(running: Cluster, test: str) -> str:
    """Saves the logs and the page while the cluster still runs, and returns the text for the report."""
    last_lines = ""
    parent = running.project / "failed-runs"
    try:
        last_lines = running.command("logs", "--lines", 10)
        parent.mkdir(exist_ok=True)
        folder = Path(tempfile.mkdtemp(prefix=re.sub(r"\W+", "-", test, flags=re.ASCII)[:100] + "-", dir=parent))
        for node in sorted(running.directory.glob("node-*/node.log")):
            log = running.command("logs", node.parent.name, "--lines", "all")
            (folder / f"{node.parent.name}.log").write_text(log, encoding="utf-8")
    except (OSError, SupervisorError) as error:
        return f"{last_lines}Cannot keep the logs and the page in {parent}: {error}"
    try:
        running.command("record", folder / "run.html", "--quiet", "--timeout", "10s")
    except (OSError, SupervisorError) as error:
        return f"{last_lines}The logs are in {folder}, but the page cannot be saved: {error}"
    return f"{last_lines}The logs and the page run.html are in {folder}"
