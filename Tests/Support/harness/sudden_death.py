"""Kills a process at an exact point of its work."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

RENAMES = "?rename,?renameat,renameat2"


@contextmanager
def killed_at_rename(pid: int, count: int) -> Iterator[None]:
    """Kills a running process just before its `count`th rename from now on, if it gets that far. Needs strace."""
    injection = f"inject={RENAMES}:signal=KILL:when={count}"
    command = ["strace", "-o", "/dev/null", "-e", f"trace={RENAMES}", "-e", injection, "-p", str(pid)]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as tracer:
        try:
            assert tracer.stderr and "attached" in tracer.stderr.readline()
            yield
        finally:
            tracer.terminate()
