"""How many lives and faults `supervisor hunt` gets through, how fast it shrinks, and how much of the machine it takes."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from cluster import SUPERVISOR
from processes import processes_of
from servers import SERVERS, Server, environment

from .report import Figure, note

SECONDS = 10
SERVER_SECONDS = 60


def own_seconds(directory: Path) -> float:
    """The processor time of the command, its daemons and their wire processes, without that of the nodes."""
    ticks = 0
    for pid in processes_of(directory):
        with suppress(OSError):  # nodes come and go
            name, _, rest = Path(f"/proc/{pid}/stat").read_text().rpartition(") ")
            if name.endswith("(supervisor"):
                ticks += sum(map(int, rest.split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def one_hunt(seed: int) -> tuple[float, float]:
    command = [str(SUPERVISOR), "hunt", "--json", "--quiet", "--seconds", str(SECONDS), "--seed", str(seed)]
    with tempfile.TemporaryDirectory() as root:
        folder = Path(root, "cluster")
        folder.mkdir()
        with subprocess.Popen(command, cwd=folder, env=os.environ | {"TMPDIR": root}, stdout=subprocess.PIPE) as process:
            time.sleep(SECONDS)
            share = own_seconds(Path(root)) / SECONDS / (os.cpu_count() or 1)
            output, _ = process.communicate()
    if process.returncode != 0:
        raise RuntimeError(f"the hunt exited with {process.returncode}")
    report = json.loads(output)
    return report["lives"] / report["seconds"], 100 * share


def hunt(runs: int) -> Iterator[Figure]:
    rates, shares = zip(*(one_hunt(seed) for seed in range(runs)))
    yield Figure("lives of 3 built-in nodes in a hunt", "supervisor", "a second", rates)
    yield Figure("the hunt's own share of the processors", "supervisor", "%", shares)


def faults_a_minute(server: Server, seed: int) -> float:
    report = server.hunt(seed, SERVER_SECONDS, is_cured=True)
    return float(60 * sum(report["faults"].values()) / report["seconds"])


def seconds_to_shrink(server: Server, seed: int) -> float | None:
    """The time from the line with the breach to the one before the short story; None if the hunt finds nothing."""
    command = [str(SUPERVISOR), "hunt", "--quiet", "--seconds", str(SERVER_SECONDS), "--seed", str(seed)]
    with server.folder(is_cured=False) as folder:
        with subprocess.Popen(command, cwd=folder, env=environment(), stdout=subprocess.PIPE, text=True) as process:
            times = [time.monotonic() for line in process.stdout or [] if line.startswith("✗") or " → " in line]
    return times[1] - times[0] if len(times) > 1 else None


def servers(runs: int) -> Iterator[Figure]:
    for server in SERVERS.values():
        if missing := server.missing():
            note(f"{server.name}: skipped, for want of {', '.join(missing)}; see Tests/Soak/real-bugs --help")
            continue
        if server.name in ("etcd-serializable", "zookeeper-stale-read"):
            rates = tuple(faults_a_minute(server, seed) for seed in range(1, runs + 1))
            yield Figure("faults in a hunt, with the cure", server.name, "a minute", rates)
        times = tuple(took for seed in range(1, runs + 1) if (took := seconds_to_shrink(server, seed)) is not None)
        if times:
            yield Figure("from the breach to the short story", server.name, "s", times)
        else:
            note(f"{server.name}: no hunt has found its anomaly")
