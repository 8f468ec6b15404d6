"""How many lives and faults `supervisor hunt` gets through, and how much of the machine it takes."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from subprocess import PIPE

from cluster import SUPERVISOR
from processes import processes_of
from servers import PROGRAMS, Server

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
        with subprocess.Popen(command, cwd=folder, env=os.environ | {"TMPDIR": root}, stdout=PIPE) as process:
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
    """Includes the faults that met nothing, which earlier releases do not tell apart."""
    report = server.hunt_cure(seed, SERVER_SECONDS)
    return float(60 * (sum(report["faults"].values()) + report.get("shaken", {}).get("idle_faults", 0)) / report["seconds"])


def servers(runs: int) -> Iterator[Figure]:
    for server in PROGRAMS["etcd-serializable"], PROGRAMS["zookeeper-stale-read"]:
        if missing := server.missing():
            note(f"{server.name}: skipped, for want of {', '.join(missing)}; see Tests/Soak/real-bugs --help")
            continue
        rates = tuple(faults_a_minute(server, seed) for seed in range(1, runs + 1))
        yield Figure(f"faults in a hunt of {server.name}, with the cure", "supervisor", "a minute", rates)
