"""A cluster of programs that always talk, and what a kill of the daemon or of the wire process does to them."""

from __future__ import annotations

import json
import random
import socket
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from cluster import Cluster
from eventually import eventually
from processes import kill_and_wait

from .soundness import erase_bin
from .tracing import Step, Trace

NODES = range(1, 5)
#: With the fault of half of the kills, these do not reach each other.
SIDES = ((1, 2), (3, 4))
CONFIG = f"""
worker: {{command: {json.dumps([sys.executable, str(Path(__file__).with_name("talking_node.py"))])}}}
mesh: {{known_peers: {list(NODES)}}}
stop: {{timeout: 1s}}
"""
#: What the daemon does for a connection: a kill before any of these leaves it half-way.
CALLS = "ioctl process_vm_readv pidfd_getfd connect accept4 sendmsg recvmsg fcntl close epoll_pwait2".split()
VICTIMS = ("daemon", "wire", "daemon and wire", "wire and daemon")


def is_across(one: int, other: int) -> bool:
    """Whether the fault parts two nodes."""
    return (one in SIDES[0]) != (other in SIDES[0])


class TalkingMesh:
    """A context manager round a cluster in a temporary directory; ends everything that it started."""

    def __init__(self, traces: bool) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="wire-")
        self.cluster = Cluster(Path(self._folder.name) / "mesh", CONFIG)
        template = self.cluster.directory / "templates/node"
        template.mkdir(parents=True)
        (template / ".env.template").write_text("PORT={{port}}\n")
        (template / "known-peers.json.template").write_text("{{known_peers}}\n")
        self._traces = traces

    def __enter__(self) -> TalkingMesh:
        self.cluster.do("up", len(NODES))
        self.wait_until_all_talk()
        return self

    def __exit__(self, *_: object) -> None:
        try:
            self.cluster.close()
        finally:
            self._folder.cleanup()

    # What the nodes say

    def talks(self) -> dict[tuple[int, int], dict[str, int]]:
        """How often each node has dialled each other, and been answered, on long and short connections."""
        found = {}
        for number in NODES:
            with socket.create_connection(("127.0.0.1", self.cluster.port(number)), timeout=10) as link:
                link.sendall(b"report\n")
                report = json.loads(link.makefile().readline())
            found |= {(number, int(port) - self.cluster.base_port): counts for port, counts in report.items()}
        return found

    def wait_until_all_talk(self, pairs: list[tuple[int, int]] | None = None) -> None:
        """Waits until every pair has talked again, on its long connection and on new ones."""
        before = self.talks()

        def have_talked() -> bool:
            silent = []
            for (one, other), counts in self.talks().items():
                if pairs and (one, other) not in pairs:
                    continue
                for kind in ("long", "short"):
                    # A node that was restarted counts from 0 again.
                    before[one, other][kind] = min(before[one, other][kind], counts[kind])
                    if counts[kind] - before[one, other][kind] < 3:
                        silent.append(f"node-{one} to node-{other} ({kind})")
            assert not silent, f"silent: {', '.join(silent)}"
            return True

        eventually(have_talked, "every pair talks", within=15)

    # Kills

    def kill(self, lot: random.Random, tell: Callable[[str], None]) -> None:
        """Kills at a moment picked by lot, and checks what the next `up` makes of it; tells beforehand what is done."""
        victims, is_cut = lot.choice(VICTIMS), lot.random() < 0.5
        if is_cut:
            self.cluster.do("partition", *(",".join(map(str, side)) for side in SIDES))
        step = Step(lot.choice(CALLS), lot.randrange(1, 60)) if self._traces and lot.random() < 0.7 else None
        tell(f"{victims} {f'before {step}' if step else 'at any time'}{', parted' if is_cut else ''}")
        before = self._settled(is_cut)
        pids = {"daemon": self.cluster.status()["supervisor"]["pid"], "wire": self.cluster.wire_process()}
        for victim in victims.split(" and "):
            end(pids[victim], step, self.cluster.directory.parent / "trace.log", lot)
            step = None
        time.sleep(lot.choice((0, 0, 0.05)))
        self.cluster.do("up")
        self.cluster.do("wait", "--node", "all", "--timeout", "20s")
        if is_cut:
            self._assert_parted(before)
            self.cluster.do("heal")
        self.wait_until_all_talk()
        self.cluster.do("wait", "--formed", "--timeout", "20s")
        if victims == "daemon":
            self._assert_kept(before, is_cut)

    def _settled(self, is_cut: bool) -> dict:
        """What the nodes have said, behind the last answers that had arrived before the mesh was parted."""
        before = self.talks()
        while is_cut:
            time.sleep(0.2)
            now = self.talks()
            if all(now[pair][kind] == before[pair][kind] for pair in now if is_across(*pair) for kind in ("long", "short")):
                break
            before = now
        return before

    def _assert_parted(self, before: dict) -> None:
        self.wait_until_all_talk([pair for pair in before if not is_across(*pair)])
        for (one, other), counts in self.talks().items():
            crossed = {kind: counts[kind] - before[one, other][kind] for kind in ("long", "short")}
            if is_across(one, other):
                assert max(crossed.values()) <= 0, f"node-{one} reached node-{other} across the partition: {crossed}"

    def _assert_kept(self, before: dict, is_cut: bool) -> None:
        assert self.cluster.restarts() == 0 or not is_cut
        if is_cut:
            return
        for pair, counts in self.talks().items():
            assert counts["long_dials"] == before[pair]["long_dials"], f"the connection of {pair} broke with the daemon"

    def end_all(self) -> None:
        """Ends the cluster, and fails if anything is left."""
        self.cluster.do("down")
        eventually(lambda: not self.cluster.processes(), "no process is left")
        erase_bin(self.cluster)
        names = {path.name for path in self.cluster.directory.iterdir()} - {"cluster.yaml", "templates"}
        assert not names, f"left in the directory: {names}"


def end(pid: int, step: Step | None, log: Path, lot: random.Random) -> None:
    """Kills a process before a step, or soon if the step does not come."""
    if step is None:
        time.sleep(lot.random() / 50)
        return kill_and_wait(pid)
    trace = Trace.attach(pid, log, step)
    try:
        if not trace.has_ended(within=2):
            kill_and_wait(pid)
            trace.has_ended(within=20)
    finally:
        trace.close()
