"""The fixture `cluster`, and what pytest reports of a test's clusters. pytest finds this by its entry point."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

import pytest

from . import Cluster, SupervisorError

#: An attribute of a report, which xdist carries from its workers. Python's warnings would not do: they can be hidden, or
#: turned into errors.
_NOTES = "supervisor_notes"
#: What clusters have told since the last report.
_told: list[str] = []


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "cluster(nodes, directory, options, fail_on_crash, client_faults): changes the fixture `cluster`")
    config.pluginmanager.register(_Summary())
    before, Cluster.tell = Cluster.tell, _told.append
    config.add_cleanup(lambda: setattr(Cluster, "tell", before))


@pytest.fixture
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A formed, temporary copy of the cluster whose cluster.yaml is nearest above the test's file."""
    arguments = _marked_arguments(request.node)
    root = request.config.rootpath
    nearest = next((folder for folder in request.path.parents if (folder / "cluster.yaml").exists()), root)
    arguments["directory"] = root / arguments.get("directory", nearest)
    try:
        with Cluster(**arguments) as started:
            yield started
    except SupervisorError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None


def _marked_arguments(item: pytest.Item) -> dict[str, Any]:
    """Merges the markers of a test, its class and its module. For each argument, the closest one wins."""
    arguments: dict[str, Any] = {}
    for marker in reversed(list(item.iter_markers("cluster"))):
        arguments.update(zip(("nodes", "directory", "options", "fail_on_crash", "client_faults"), marker.args), **marker.kwargs)
    return arguments


# `tryfirst` makes this the outermost wrapper, which sees a report after `xfail` has changed it.
@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    report = (yield).get_result()
    reviews = [_review(running, report.failed, item.name) for running in Cluster.running if report.failed or report.when == "call"]
    notes = [*_told, *(review["text"] for review in reviews if review["text"])]
    _told.clear()
    if not notes:
        return
    text = "\n".join(notes)
    # The marker also counts for a cluster that a fixture with a wider scope has made.
    verdict = "crashed" if _marked_arguments(item).get("fail_on_crash") else "fails"
    if report.passed and any(review.get(verdict) for review in reviews):
        report.outcome, report.longrepr = "failed", text
    elif not report.failed:
        setattr(report, _NOTES, notes)
    elif hasattr(report.longrepr, "addsection"):
        # A section of the traceback also reaches the JUnit file.
        report.longrepr.addsection("supervisor", text)
    else:
        report.sections.append(("supervisor", text))


def _review(running: Cluster, has_failed: bool, test: str) -> dict[str, Any]:
    try:
        return running._review("review", has_failed, test)
    # The test's mocks are still in place, and an exception in a hook would end the whole session.
    except Exception as error:
        return {"text": f"Cannot look for crashes, nor keep the logs: {error}"}


class _Summary:
    """Shows the notes on tests that have not failed, each once, at the end of the session."""

    def __init__(self) -> None:
        self._tests: dict[str, list[str]] = {}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        for note in getattr(report, _NOTES, []):
            self._tests.setdefault(note, []).append(report.nodeid)

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        for note in _told:
            self._tests.setdefault(note, ["outside the tests"])
        if self._tests:
            terminalreporter.section("supervisor", yellow=True)
        for note, (first, *others) in self._tests.items():
            terminalreporter.line(first + (f" and {len(others)} more" if others else ""), yellow=True)
            terminalreporter.line("".join(f"  {line}\n" for line in note.splitlines()))
