"""A built-in node that runs by itself."""

from __future__ import annotations

import http.client
import json
import signal
import subprocess
from pathlib import Path

from cluster import SUPERVISOR
from eventually import eventually
from http_node import post
from peers import dial
from processes import free_base_port

WORKER = SUPERVISOR.with_name("node-worker")


class Worker:
    """A node-worker without a supervisor, in a folder of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.port = free_base_port(1) + 1
        self.address = f"ws://localhost:{self.port}"
        self.file = folder / "transactions.json"
        self.process: subprocess.Popen | None = None

    def start(self, **settings: str) -> None:
        """Starts it, and returns once it answers."""
        self._spawn(settings)
        eventually(self._answers, "it answers", 30)

    def refuse(self) -> tuple[int, str]:
        """Starts it where it must not start; returns the exit code and what it says."""
        self._spawn({})
        _, error = self.process.communicate(timeout=30)
        return self.process.returncode, error

    def _spawn(self, settings: dict[str, str]) -> None:
        environment = {"PORT": str(self.port), "LOG_LEVEL": "warn"} | settings
        self.process = subprocess.Popen(
            [WORKER, self.folder], env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
        )

    def _answers(self) -> bool:
        assert self.process.poll() is None, f"it exited with {self.process.returncode}: {self.process.stderr.read()}"
        try:
            dial(self.address).close()
        except OSError:
            return False
        return True

    def submit(self, data: dict) -> tuple[int, dict]:
        return post(self.address, "/broadcast", {"type": "TRANSACTION", "data": data})

    def is_healthy(self) -> bool:
        connection = http.client.HTTPConnection("localhost", self.port, timeout=10)
        try:
            connection.request("GET", "/healthz")
            return connection.getresponse().status == 200
        finally:
            connection.close()

    def pool(self) -> list[dict]:
        return json.loads(self.file.read_text())

    def kill(self) -> None:
        if self.process is not None:
            self.process.send_signal(signal.SIGKILL)
            self.process.communicate()
