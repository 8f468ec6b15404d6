"""Shows that a Redis master loses acknowledged writes if it is killed while it takes over a slot.

Exits with 0 if it does, and if nothing is lost in the control, where the kill comes just after the takeover.
"""

import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import TextIO

SERVER = os.environ.get("REDIS_8_8", "redis-server")
KEY = "foo"
SLOT = 12182
WRITERS = 4
TRIES = 3
TIMEOUT_SECONDS = 60
#: Slow syncs of the append-only file (fdatasync) make the last writes arrive together with the end of the migration.
#: Slow syncs of nodes.conf and its folder (fsync) leave time for the kill. With -D, the server is still our own child.
SLOW_DISK = "strace -D -o /dev/null -e inject=fdatasync:delay_exit=200ms -e inject=fsync:delay_exit=300ms".split()


def wait_for(event: str, has_happened: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not has_happened():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {event}")
        time.sleep(0.02)


def read_reply(lines: TextIO) -> str:
    """Returns a reply as text, with blanks between the members of an array."""
    line = lines.readline().strip()
    if line.startswith("*"):
        return " ".join(read_reply(lines) for _ in range(int(line[1:])))
    if line.startswith("$"):
        return lines.read(int(line[1:]) + len("\r\n")).strip()
    return line


class Master:
    def __init__(self, port: int, cleanup: ExitStack) -> None:
        self.port = port
        self.cleanup = cleanup
        self.folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))

    def start(self, *wrapper: str) -> None:
        options = f"--bind 127.0.0.1 --port {self.port} --unixsocket socket --logfile log"
        options += " --cluster-enabled yes --appendonly yes --appendfsync always"
        self.process = subprocess.Popen([*wrapper, SERVER, *options.split()], cwd=self.folder)
        self.cleanup.callback(self.kill)
        wait_for(f"the server on port {self.port}", self.answers)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def ask(self, command: str) -> str:
        with socket.socket(socket.AF_UNIX) as link, link.makefile(newline="") as lines:
            link.settimeout(TIMEOUT_SECONDS)
            link.connect(str(self.folder / "socket"))
            link.sendall(f"{command}\r\n".encode())
            return read_reply(lines)

    def answers(self) -> bool:
        try:
            return self.ask("PING") == "+PONG"
        except (FileNotFoundError, ConnectionError):
            return False

    def is_healthy(self) -> bool:
        return "cluster_state:ok" in self.ask("CLUSTER INFO")

    def claims_slot_on_disk(self) -> bool:
        return any("myself" in line and line.endswith(f" {SLOT}") for line in (self.folder / "nodes.conf").read_text().splitlines())


def form_cluster(source: Master, target: Master) -> None:
    source.ask("CLUSTER ADDSLOTSRANGE 1 16383")
    source.ask("CLUSTER SET-CONFIG-EPOCH 2")
    target.ask("CLUSTER ADDSLOTS 0")
    target.ask("CLUSTER SET-CONFIG-EPOCH 1")
    source.ask(f"CLUSTER MEET 127.0.0.1 {target.port}")
    wait_for("the cluster to form", lambda: source.is_healthy() and target.is_healthy())


def write_until_moved(source: Master, writer: int) -> list[str]:
    """Adds members to the set until the source refuses one, and returns those that it has acknowledged."""
    members: list[str] = []
    while True:
        member = f"{writer}-{len(members)}"
        if source.ask(f"SADD {KEY} {member}") != ":1":
            return members
        members.append(member)
        time.sleep(0.005)  # The slow target has to keep up with the writes.


def loses_writes(label: str, kills_late: bool) -> bool:
    with ThreadPoolExecutor(WRITERS) as threads, ExitStack() as cleanup:
        source = Master(7101, cleanup)
        target = Master(7102, cleanup)
        source.start()
        target.start(*SLOW_DISK)
        form_cluster(source, target)
        writers = [threads.submit(write_until_moved, source, writer) for writer in range(WRITERS)]
        wait_for("the first write", lambda: source.ask(f"EXISTS {KEY}") == ":1")

        target.ask(f"CLUSTER MIGRATION IMPORT {SLOT} {SLOT}")
        wait_for("the target's nodes.conf to claim the slot", target.claims_slot_on_disk)
        if kills_late:
            target.ask("PING")  # The answer shows that the turn of the event loop which saved nodes.conf is over.
        target.kill()
        target.start()

        acknowledged = {member for writer in writers for member in writer.result(TIMEOUT_SECONDS)}
        wait_for("the source to delete its copy", lambda: source.ask(f"CLUSTER COUNTKEYSINSLOT {SLOT}") == ":0")
        wait_for("the target to serve the slot", lambda: target.ask(f"SCARD {KEY}").startswith(":"))
        lost = acknowledged - set(target.ask(f"SMEMBERS {KEY}").split())
    print(f"{label}: {len(acknowledged)} writes acknowledged, {len(lost)} lost")
    return bool(lost)


if __name__ == "__main__":
    subprocess.run([SERVER, "--version"], check=True)
    losses = sum(loses_writes("killed when nodes.conf claims the slot", kills_late=False) for _ in range(TRIES))
    in_control = sum(loses_writes("control, killed after its next answer", kills_late=True) for _ in range(TRIES))
    sys.exit(0 if losses > 0 and in_control == 0 else 1)
