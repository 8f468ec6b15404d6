"""Counts what processes do between two moments, with valgrind's callgrind. Most virtual machines lack hardware counters."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from . import REPOSITORY

#: Tests/Support/install brings it. Debian 12's valgrind lacks pidfd_open and pidfd_getfd.
VALGRIND = REPOSITORY / ".build/valgrind/bin/valgrind"
TIMEOUT_SECONDS = 60
_ALLOCATORS = "malloc|calloc|realloc|posix_memalign|aligned_alloc"
_TOTALS = re.compile(r"^totals: (\d+) ?(\d*)", re.MULTILINE)


class Counts(NamedTuple):
    #: In user space.
    instructions: float
    system_calls: float
    allocations: float

    def for_each_of(self, count: int) -> Counts:
        return Counts(*(total / count for total in self))


def _calls(functions: str, dump: str) -> int:
    return sum(map(int, re.findall(rf"^cfn=(?:{functions})\ncalls=(\d+)", dump, re.MULTILINE)))


def prepared(program: Path, folder: Path) -> Path:
    """Returns a copy without debugging information, which valgrind would read at each start.

    Valgrind lacks pidfd_send_signal, for which `up` probes. The copy calls sched_yield instead: a symbol with this name
    asks valgrind for the replacement (pub_tool_redir.h). The counted work sends only signal 0 that way.
    """
    # Earlier releases call the wrapper of glibc instead of our own.
    wrapper = "linux_signal_process" if b"linux_signal_process" in program.read_bytes() else "pidfd_send_signal"
    renaming = f"--redefine-sym=sched_yield=_vgr00000ZU_NONE_{wrapper}"
    subprocess.run(["objcopy", "--strip-debug", renaming, program, folder / program.name], check=True)
    return folder / program.name


class Callgrind:
    """Counts the programs that are started with `command`, and all their descendants."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._pipes = f"--vgdb-prefix={folder}/pipe"
        self.command = [
            *("env", "--ignore-environment", "SWIFT_DETERMINISTIC_HASHING=1"),
            *(str(VALGRIND), "--quiet", "--tool=callgrind", "--trace-children=yes", self._pipes),
            *("--collect-systime=yes", "--compress-strings=no", "--demangle=no", f"--callgrind-out-file={folder}/dump.%p"),
        ]

    def during(self, work: Callable[[], object], running: Callable[[], list[int]]) -> Counts:
        """Returns the counts of some work. `running` lists the counted processes, except for those that have exited."""
        self._take(running())
        work()
        counts = self._take(running())
        if not all(counts):
            raise RuntimeError(f"callgrind has not seen the work: {counts}")
        return counts

    def _take(self, pids: list[int]) -> Counts:
        """Returns the counts since the last call. A process writes them when it exits, or when vgdb asks."""
        for pid in pids:
            command = [str(VALGRIND.with_name("vgdb")), self._pipes, f"--pid={pid}", "--max-invoke-ms=5", "dump"]
            subprocess.run(command, capture_output=True, timeout=TIMEOUT_SECONDS, check=True)
        text = ""
        for dump in self._folder.glob("dump.*"):
            text += dump.read_text()
            dump.unlink()
        totals = _TOTALS.findall(text)
        return Counts(
            instructions=sum(int(instructions) for instructions, _ in totals),
            # Reading the clock is a system call only because valgrind hides the vDSO.
            system_calls=sum(int(calls or 0) for _, calls in totals) - _calls("clock_gettime", text),
            allocations=_calls(_ALLOCATORS, text),
        )
