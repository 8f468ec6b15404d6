"""A mesh of nodes that do what a test says, for what no ordinary program does."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
import textwrap
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from cluster import SUPPORT, Cluster
from eventually import eventually

PUPPET = SUPPORT / "programs/puppet.py"


class Puppets:
    """Nodes that run programs/puppet.py, started by `up`."""

    def __init__(self, cluster: Cluster, count: int = 2, open_files: int | None = None) -> None:
        self.cluster = cluster
        template = cluster.directory / "templates/node"
        template.mkdir(parents=True)
        (template / ".env.template").write_text("PORT={{port}}\nNAME={{name}}\n")
        (template / "known-peers.json.template").write_text("{{known_peers}}\n")
        with (cluster.directory / "cluster.yaml").open("a") as config:
            command = json.dumps([sys.executable, str(PUPPET)])
            config.write(f"\nhealth: {{check: none}}\nworker: {{command: {command}}}\nmesh: {{known_peers: {list(range(1, count + 1))}}}\n")
        limit = ["prlimit", f"--nofile={open_files}"] if open_files else []
        subprocess.run([*limit, *cluster.command("up", count)], check=True, capture_output=True, timeout=60)
        self._threads = ThreadPoolExecutor()

    def run(self, number: int, code: str, timeout: float = 30) -> Any:
        """Runs code in a node, and returns what it assigns to `result`."""
        with socket.socket(socket.AF_UNIX) as order:
            order.settimeout(timeout)
            # Longer paths do not fit into an address.
            path = f"/proc/{self.cluster.node(number)['pid']}/cwd/orders"
            eventually(lambda: order.connect_ex(path) == 0, f"node-{number} takes orders")
            order.sendall(textwrap.dedent(code).encode())
            order.shutdown(socket.SHUT_WR)
            answer = json.loads(order.makefile().read())
        assert "error" not in answer, f"node-{number}: {answer['error']}"
        return answer["result"]

    def start(self, number: int, code: str) -> Future:
        """The same in the background."""
        return self._threads.submit(self.run, number, code)

    def links(self) -> int:
        """How many pairs of nodes are linked."""
        return self.cluster.status()["mesh"]["links"]
