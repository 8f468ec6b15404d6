"""A pytest plugin that lets many tests run at a time.

Many tests wait, so a run is faster with more workers than processors. Each worker gets a network namespace, where the user
may make one. Otherwise the workers share the machine's ports, which suffice for five. `pytest -n auto` chooses the number.
"""

from __future__ import annotations

import gc
import os
import shutil
import sys
from pathlib import Path

import pytest

from network import enter_own_network
from processes import LANES

#: With more workers, the processors are the limit, and the tests' timeouts begin to expire.
WORKERS_PER_PROCESSOR = 3

_has_own_network = False


def pytest_load_initial_conftests() -> None:
    global _has_own_network
    _has_own_network = enter_own_network()
    speed_up_interpreters()


def pytest_configure(config) -> None:
    if not hasattr(config, "workerinput"):
        return
    # Linux shares the processors between sessions (sched(7), "autogroup"), and each node leads one. In a common session,
    # all workers and their commands together would get the share of a single node. Ctrl-C then reaches a worker
    # only through pytest, five seconds later.
    os.setsid()
    if not _has_own_network:
        os.environ["PORT_LANE"] = config.workerinput["workerid"].removeprefix("gw")


def pytest_collection_finish() -> None:
    # Each worker holds all tests until its end, and the garbage collector would visit them again and again.
    gc.freeze()


@pytest.hookimpl(tryfirst=True)
def pytest_xdist_auto_num_workers() -> int:
    return WORKERS_PER_PROCESSOR * len(os.sched_getaffinity(0)) if _has_own_network else LANES


def speed_up_interpreters() -> None:
    """Removes two settings of a machine that triple the start time of a node in Python or JavaScript."""
    # With this variable, Node parses all root certificates at each start. No test needs them.
    os.environ.pop("NODE_EXTRA_CA_CERTS", None)
    # A version manager such as pyenv puts a shell script in front of Python.
    if Path(shutil.which("python3") or "").parent.name == "shims":
        os.environ["PATH"] = f"{sys.base_prefix}/bin:{os.environ['PATH']}"
