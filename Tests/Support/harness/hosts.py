"""Clusters of programs/host.py, which use their sockets as a test says and tell what they have seen."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import sys
import textwrap
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from cluster import SUPPORT, Cluster
from control import Control
from eventually import eventually
from network import NEW_NETWORK, check, enter_own_network, libc
from processes import kill_and_wait

PROGRAM = [sys.executable, "-S", str(SUPPORT / "programs/host.py")]
#: The nodes talk only when a test says so, so `up` must not wait for links.
LINKLESS = "mesh: {links: none}\n"


class Node:
    """A node that takes orders, also while no daemon runs."""

    def __init__(self, cluster: Cluster, status: dict) -> None:
        self.cluster = cluster
        self.number, self.name, self.port = status["number"], status["name"], status["port"]
        self.host = "127.0.0.1" if status["host"] == "localhost" else status["host"]
        self.address = (self.host, self.port)

    def __call__(self, code: str) -> Any:
        """Runs code in the node, and returns the value of its last expression."""
        # The whole path may be too long for an address.
        folder = os.open(self.cluster.folder(self.number), os.O_PATH)
        try:
            with socket.socket(socket.AF_UNIX) as order:
                order.settimeout(30)
                eventually(lambda: order.connect_ex(f"/proc/self/fd/{folder}/orders") == 0, f"{self.name} takes orders")
                order.sendall(textwrap.dedent(code).encode())
                order.shutdown(socket.SHUT_WR)
                answer = json.loads(order.makefile().read())
        finally:
            os.close(folder)
        assert "error" not in answer, f"{self.name}: {answer['error']}"
        return answer["result"]

    def send(self, other: Node, *texts: str) -> None:
        """Sends datagrams from this node's port to that of another."""
        self(f"for text in {texts}: inbox.sendto(text.encode(), {other.address})")

    def take(self, count: int = 1) -> list[list]:
        """Waits for datagrams, and returns each as its text and its sender's host and port."""
        return self(f"take(inbox, {count})")

    def texts(self, count: int = 1) -> list[str]:
        return [text for text, _, _ in self.take(count)]

    def rest_from(self, sender: Node, inbox: str = "inbox", address: tuple | None = None) -> list[str]:
        """Returns all that has arrived or is on its way from a node, whose link must have no faults.

        A last datagram marks the end, so a test can see without a pause that nothing has come.
        """
        sender(f"udp({(address or self.address)[0]!r}).sendto(b'the end', {address or self.address})")
        return self(f"texts_before({inbox}, 'the end')")

    def ask(self, host: str, port: int) -> str:
        """Dials a server of host.py, and returns its name and the caller's address as it sees it, or the error."""
        return self(f"ask({host!r}, {port})")


class Hosts:
    """A cluster of host.py. `worker` has further keys of that section, and `launcher` stands before `supervisor up`."""

    def __init__(
        self, cluster: Cluster, count: int, config: str = LINKLESS, worker: dict | None = None, launcher: Sequence[str] = ()
    ) -> None:
        self.cluster, self.count = cluster, count
        worker = {"command": [*PROGRAM, "tcp"], "env": {"NAME": "{{name}}", "HOST": "{{host}}"}} | (worker or {})
        with (cluster.directory / "cluster.yaml").open("a") as file:
            file.write(f"\ntemplate: none\nworker: {json.dumps(worker)}\n{config}")
        self.up(launcher)

    def up(self, launcher: Sequence[str] = ()) -> None:
        command = [*launcher, *self.cluster.command("up", self.count)]
        result = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        assert result.returncode == 0, result.stderr + self.cluster.logs()
        self.nodes = [Node(self.cluster, status) for status in self.synced_status()["nodes"]]

    def synced_status(self) -> dict:
        """Returns the status once the daemon and the wire process have read all that they have told each other."""
        with Control(self.cluster.directory) as control:
            return control.ask("GET", "/v1/status?sync=10")[1]

    def __iter__(self) -> Iterator[Node]:
        return iter(self.nodes)

    def do(self, words: str) -> str:
        """Runs a verb that must succeed, and returns all that it says."""
        result = self.cluster.run(*words.split())
        assert result.returncode == 0, f"{words}: {result.stderr}{self.cluster.logs()}"
        return result.stdout + result.stderr

    def reset(self) -> Hosts:
        """Clears the faults and the inboxes, for the next test of a shared cluster."""
        self.do("heal")
        for node in self:
            node("waiting(inbox); None")
        return self

    def kill_daemon(self) -> None:
        kill_and_wait(self.synced_status()["supervisor"]["pid"])

    def messages(self, *options: object) -> list[dict]:
        """What `supervisor messages --json` prints."""
        return [json.loads(line) for line in self.cluster.do("messages", "-n", "all", "--json", *options).splitlines()]


@contextmanager
def running(directory: Path, count: int, config: str = LINKLESS, worker: dict | None = None) -> Iterator[Hosts]:
    """Runs a cluster of host.py for several tests, and ends it in any case."""
    cluster = Cluster(directory)
    try:
        yield Hosts(cluster, count, config, worker)
    finally:
        cluster.close()


@contextmanager
def only_loopback() -> Iterator[None]:
    """Stays in a new network with only a loopback until the block ends. Skips the test without the right to make one."""
    home = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    try:
        if not enter_own_network():
            pytest.skip("no network namespace can be made")
        try:
            yield
        finally:
            check(libc.setns(home, NEW_NETWORK))
    finally:
        os.close(home)
