"""A pytest plugin that tells .ci/retry which tests check for lost, doubled or damaged data. These get no second attempt.

A test says so with the marker `guards_data`, or puts its check of the data into `with checking_data():`. The harness also
counts each test that reads a pool, that waits in vain for the nodes to converge, or in which a hunt reports a breach that
the test did not expect.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

#: The name of the marker, and of the property in the JUnit report.
NAME = "guards_data"

_has_checked_data = False


def note_data_check() -> None:
    """Counts the running test as one that guards data."""
    global _has_checked_data
    _has_checked_data = True


@contextmanager
def checking_data() -> Iterator[None]:
    """Counts the running test only if the block fails. It suits a test whose other checks depend on the machine's speed."""
    try:
        yield
    except Exception:
        note_data_check()
        raise


def pytest_configure(config) -> None:
    config.addinivalue_line("markers", f"{NAME}: a failure may mean lost, doubled or damaged data, and is never retried")


def pytest_runtest_logstart() -> None:
    global _has_checked_data
    _has_checked_data = False


def pytest_runtest_makereport(item, call) -> None:
    # The JUnit file takes its properties from the report of the teardown, and a fixture may check data there too.
    if call.when == "teardown" and (_has_checked_data or item.get_closest_marker(NAME)):
        item.user_properties.append((NAME, True))
