"""A cluster with executables of its own, which an upgrade replaces."""

from __future__ import annotations

import shutil
from pathlib import Path

from cluster import Cluster
from processes import kill_and_wait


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

    def daemon(self) -> int:
        return self.status()["supervisor"]["pid"]

    def kill_daemon(self) -> None:
        kill_and_wait(self.daemon())
