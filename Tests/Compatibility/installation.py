"""A cluster with executables of its own, which an upgrade replaces."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

from cluster import Cluster
from processes import kill_and_wait


def upgrade_step(stderr: str) -> str:
    """Returns the two commands, joined by `&&`, that a refusal tells the user to type."""
    command = r"supervisor(?: (?!supervisor)[\w-]+)+"
    step = re.search(f"{command} && {command}", stderr)
    assert step, f"the message has no upgrade step: {stderr}"
    return step[0]


class Installation(Cluster):
    def __init__(self, root: Path, release: Path, config: str = "") -> None:
        super().__init__(root / "mesh", config)
        self._root = root
        self.install(release)

    def install(self, release: Path) -> None:
        """Replaces the executables as a package manager does: running processes keep the old files."""
        for name in "supervisor", "node-worker":
            (self._root / name).unlink(missing_ok=True)
            shutil.copy(release / name, self._root)

    def command(self, *arguments: object) -> list[str]:
        return [str(self._root / "supervisor"), *super().command(*arguments)[1:]]

    def shell(self, line: str) -> subprocess.CompletedProcess[str]:
        """Runs a line as a user types it in the cluster's directory."""
        environment = os.environ | {"PATH": f"{self._root}:{os.environ['PATH']}"}
        return subprocess.run(
            ["sh", "-c", line], cwd=self.directory, env=environment, input="", capture_output=True, text=True, timeout=60, check=False
        )

    def daemon(self) -> int:
        return self.status()["supervisor"]["pid"]

    def kill_daemon(self) -> None:
        kill_and_wait(self.daemon())
