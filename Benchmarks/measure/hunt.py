"""How many lives and faults `supervisor hunt` gets through, how fast it shrinks, and how much of the machine it takes."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from pathlib import Path
from subprocess import PIPE, STDOUT

from cluster import SUPERVISOR, SUPPORT
from processes import processes_of
from servers import SERVERS, Server, environment

from .report import Figure, note

SECONDS = 10
SERVER_SECONDS = 60
WS = Path("/usr/share/nodejs/ws")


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
    report = server.hunt(seed, SERVER_SECONDS, is_cured=True)
    return float(60 * (sum(report["faults"].values()) + report.get("shaken", {}).get("idle_faults", 0)) / report["seconds"])


def seconds_to_shrink(folder: Path, seed: int) -> float | None:
    """The time from the line with the breach to the one before the short story; None if the hunt finds nothing."""
    command = [str(SUPERVISOR), "hunt", "--quiet", "--seconds", str(SERVER_SECONDS), "--seed", str(seed)]
    with subprocess.Popen(command, cwd=folder, env=environment(), stdout=PIPE, stderr=STDOUT, text=True) as process:
        breach, took = None, None
        for line in process.stdout or []:
            if line.startswith("✗"):
                breach = time.monotonic()
            elif " → " in line and breach is not None and took is None:
                took = time.monotonic() - breach
                process.send_signal(signal.SIGINT)
    return took


@contextmanager
def course() -> Iterator[Path]:
    """The solution of the course, which loses what is written during a partition."""
    with tempfile.TemporaryDirectory() as root:
        shutil.copytree(SUPPORT / "course", root, dirs_exist_ok=True)
        shutil.copytree(WS, Path(root, "node_modules/ws"))
        shutil.move(Path(root, "dotenv"), Path(root, "node_modules"))
        folder = Path(root, "build-a-peer-to-peer-network")
        (folder / "node-1/.env").write_text("PORT=4001\n")
        (folder / "node-1/known-peers.json").write_text("[]")
        yield folder


def shrinking(name: str, prepare: Callable[[], AbstractContextManager[Path]], runs: int) -> Iterator[Figure]:
    times = []
    for seed in range(1, runs + 1):
        with prepare() as folder:
            times.append(seconds_to_shrink(folder, seed))
    if None in times:
        note(f"{name}: {times.count(None)} of {runs} hunts have found nothing")
    if found := tuple(took for took in times if took is not None):
        yield Figure(f"from the breach to the short story, {name}", "supervisor", "s", found)


def servers(runs: int) -> Iterator[Figure]:
    if shutil.which("node") and WS.is_dir():
        yield from shrinking("the course's solution", course, runs)
    else:
        note("the course's solution: skipped, for want of node and its ws; see Tests/Support/install")
    for server in SERVERS.values():
        if missing := server.missing():
            note(f"{server.name}: skipped, for want of {', '.join(missing)}; see Tests/Soak/real-bugs --help")
            continue
        if server.name in ("etcd-serializable", "zookeeper-stale-read"):
            rates = tuple(faults_a_minute(server, seed) for seed in range(1, runs + 1))
            yield Figure(f"faults in a hunt of {server.name}, with the cure", "supervisor", "a minute", rates)
        yield from shrinking(server.name, partial(server.folder, is_cured=False), runs)
