"""What runs on this machine: the processes that belong to a directory, and free ports."""

from __future__ import annotations

import errno
import itertools
import os
import random
import select
import signal
import socket
from pathlib import Path

#: How many processes can run clusters in one network without taking each other's ports.
LANES = 5

#: Taken in turn, so that two clusters of one test get different ports even before either listens.
_thousands = itertools.count(random.randrange(10))


def _links(process: str) -> list[str]:
    """The paths that a process holds: working directory, open files, arguments. Empty when it is gone."""
    found = []
    try:
        found.append(os.readlink(f"{process}/cwd"))
        with open(f"{process}/cmdline", "rb", buffering=0) as arguments:
            found += arguments.read().decode(errors="replace").split("\0")
        for descriptor in os.listdir(f"{process}/fd"):
            found.append(os.readlink(f"{process}/fd/{descriptor}"))
    except OSError:
        pass
    return found


def _is_zombie(process: Path) -> bool:
    try:
        return (process / "stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True


def processes_of(directory: Path) -> list[int]:
    """The ids of all processes that work in `directory`, hold a file of it open, or name it as an argument."""
    root = str(directory)
    found = []
    # Every test ends with this search, so it avoids pathlib, and reads the state only of the processes that match.
    for pid in os.listdir("/proc"):
        if not pid.isdigit() or int(pid) == os.getpid():
            continue
        is_inside = any(path == root or path.startswith(root + "/") for path in _links(f"/proc/{pid}"))
        if is_inside and not _is_zombie(Path("/proc", pid)):
            found.append(int(pid))
    return found


def command_line(pid: int) -> list[str]:
    """The arguments of a process, its own name first. Empty when it is gone."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes().decode(errors="replace").split("\0")[:-1]
    except OSError:
        return []


def describe(pids: list[int]) -> str:
    """The command lines of `pids`, for a failure message."""
    return "; ".join(" ".join([str(pid), *(command_line(pid) or ["(gone)"])]) for pid in pids)


def kill(pids: list[int]) -> None:
    """Ends exactly these processes; those that are gone are passed over."""
    for pid in pids:
        try:
            os.kill(pid, signal.SIGKILL)
        except ProcessLookupError:
            pass


def kill_and_wait(pid: int) -> None:
    """Kills any process with -9, and returns when it is gone."""
    descriptor = os.pidfd_open(pid)
    try:
        os.kill(pid, signal.SIGKILL)
        assert select.select([descriptor], [], [], 20)[0], f"process {pid} outlives SIGKILL"
    finally:
        os.close(descriptor)


def _is_free(port: int, reuses_address: bool = True) -> bool:
    for family, host in ((socket.AF_INET, "127.0.0.1"), (socket.AF_INET6, "::1")):
        try:
            with socket.socket(family) as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, reuses_address)
                probe.bind((host, port))
        except OSError as error:
            if error.errno == errno.EADDRINUSE:
                return False  # any other reason means that this machine lacks the address family
    return True


def free_base_port(count: int = 120, named: int = 0) -> int:
    """A port P such that P + 1 … P + `count` are free, below 20000, where the ports of `supervisor check` begin.

    The same holds for P + 1000, P + 2000 and so on, of which a cluster with `named` named ports has one each. PORT_LANE
    gives each process in a network 200 ports of every thousand to itself.
    """
    lane = int(os.environ.get("PORT_LANE", "0"))
    assert lane < LANES, f"at most {LANES} processes can share a network; use pytest -n auto"
    for _ in range(200):
        base = 10_000 + 1000 * (next(_thousands) % (10 - named)) + 200 * lane
        firsts = range(base, base + 1000 * named + 1, 1000)
        # The port below the base needs five digits too, because nodes compare addresses as text.
        if base > 10_000 and all(_is_free(first + number) for first in firsts for number in range(1, count + 1)):
            return base
    raise RuntimeError("no range of free ports between 10000 and 20000")


def untouched_base_port() -> int:
    """The same for three nodes without SO_REUSEADDR, whose ports no connection of an earlier test may block."""
    first = free_base_port()
    return next(base for base in range(first, first + 115) if all(_is_free(base + number, False) for number in (1, 2, 3)))


def open_descriptors(pid: int) -> int:
    """How many descriptors a process has."""
    return len(os.listdir(f"/proc/{pid}/fd"))


def proportional_bytes(pid: int) -> int:
    """A process's proportional set size (PSS): its own memory, and its share of what it shares."""
    return _memory_kib(pid, "Pss") * 1024


def anonymous_kib(pid: int) -> int:
    """How much memory a process has allocated, in KiB. The pages of its program do not count."""
    return _memory_kib(pid, "Anonymous")


def _memory_kib(pid: int, name: str) -> int:
    for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines():
        if line.startswith(f"{name}:"):
            return int(line.split()[1])
    raise OSError(errno.ESRCH, "no such process", f"/proc/{pid}")
