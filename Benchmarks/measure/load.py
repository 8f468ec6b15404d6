"""Runs Benchmarks/pump.c and Benchmarks/writers.c, and compares the throughput of programs in turns."""

from __future__ import annotations

import os
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from . import REPOSITORY
from .compiling import compiled
from .report import Figure

TIMEOUT_SECONDS = 120
MIN_SECONDS = 1.0
#: A run is planned for this time, so that a lucky one still takes MIN_SECONDS.
PLANNED_SECONDS = 1.3
FIRST_COUNT = 500


@dataclass(frozen=True)
class Run:
    seconds: float
    #: The processor time of the load. It shows whether the load was the limit.
    load_seconds: float

    @staticmethod
    def of(load: Callable[[], None]) -> Run:
        """Times a load that runs in this process."""
        start, used = time.perf_counter(), time.process_time()
        load()
        return Run(time.perf_counter() - start, time.process_time() - used)


def pump(messages: Iterable[bytes], socket: int, goals: list[int], wanted_bytes: int) -> Run:
    """Sends the messages, and waits until each goal, the descriptor of a socket or a file, has so many bytes."""
    return pump_in_rounds(1, messages, socket, goals, wanted_bytes)[0]


def pump_in_rounds(rounds: int, messages: Iterable[bytes], socket: int, goals: list[int], wanted_bytes: int) -> list[Run]:
    """Sends the messages in equal parts. After each part, waits until each goal has so many bytes more."""
    return _run_load("pump.c", [rounds, socket, wanted_bytes, *goals], messages, [socket, *goals])


def write(protocol: str, requests: list[bytes], in_flight: int, sockets: list[int]) -> Run:
    """Sends requests of one size, with so many in flight on each socket, and waits until all have succeeded."""
    return _run_load("writers.c", [protocol, len(requests), in_flight, *sockets], requests, sockets)[0]


def _run_load(source: str, arguments: list[object], messages: Iterable[bytes], descriptors: list[int]) -> list[Run]:
    with tempfile.TemporaryDirectory(prefix="pump-") as folder, open(os.memfd_create("messages"), "wb") as file:
        if (program := compiled("throughput", REPOSITORY / "Benchmarks" / source, Path(folder))) is None:
            raise RuntimeError("the load needs a C compiler")
        file.writelines(messages)
        file.flush()
        command = [str(word) for word in (program, *arguments)]
        try:
            output = subprocess.check_output(command, stdin=file, pass_fds=descriptors, timeout=TIMEOUT_SECONDS)
        except subprocess.SubprocessError as error:
            raise RuntimeError(f"not all messages have arrived: {error}") from None
    return [Run(*map(float, line.split())) for line in output.splitlines()]


@dataclass
class Contender:
    what: str
    program: str
    #: Sends so many messages through a new mesh.
    send: Callable[[int], Run]
    count: int = FIRST_COUNT

    def measure(self) -> tuple[float, float]:
        """Returns the messages a second, and the load's percentage of one core. Repeats a short run with more messages."""
        try:
            while (run := self.send(self.count)).seconds < MIN_SECONDS:
                self.count = int(self.count * PLANNED_SECONDS / run.seconds)
        except (OSError, RuntimeError) as error:
            raise RuntimeError(f"{self.program}, {self.what}: {error}") from error
        return self.count / run.seconds, 100 * run.load_seconds / run.seconds


def in_turns(contenders: list[Contender], runs: int, baseline: str | None = None) -> Iterator[Figure]:
    """If a contender's program is `baseline`, also gives each other's rate as a multiple of that one's in the same round."""
    rounds = [[contender.measure() for contender in contenders] for _ in range(runs)]
    for contender, samples in zip(contenders, zip(*rounds)):
        rates, shares = zip(*samples)
        yield Figure(contender.what, contender.program, "/s", rates)
        yield Figure(contender.what, f"the load of {contender.program}", "% of a core", shares)
    programs = [contender.program for contender in contenders]
    if baseline in programs:
        base = programs.index(baseline)
        for index, contender in enumerate(contenders):
            if index != base:
                ratios = tuple(results[index][0] / results[base][0] for results in rounds)
                yield Figure(contender.what, contender.program, f"× {baseline}", ratios)
