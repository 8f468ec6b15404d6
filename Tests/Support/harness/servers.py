"""Hunts in the real servers that docs/guide/real-bugs.md describes, and in the Raft with races in its elections."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster import REPOSITORY, SUPERVISOR, SUPPORT

#: Debian's etcd has the cure for the lost write, so this one comes from conda-forge.
OLD_ETCD = REPOSITORY / ".build/etcd-3.4.16"


@dataclass(frozen=True)
class Server:
    name: str
    #: The programs and files that have to be installed.
    needs: tuple[str, ...]
    #: The text in its files that causes the anomaly, and the one that cures it; None if nothing does.
    cure: tuple[str, str] | None
    #: The value of BUG for programs/raft; None for a server of its own.
    race: str | None = None

    @property
    def search_seconds(self) -> int:
        """How long a hunt may take to find the anomaly."""
        return 120 if self.race else 60

    def missing(self) -> list[str]:
        return [need for need in self.needs if not (shutil.which(need) or Path(need).is_file())]

    @contextmanager
    def folder(self, is_cured: bool) -> Iterator[Path]:
        with tempfile.TemporaryDirectory() as root:
            source = SUPPORT / "programs/raft" if self.race else SUPPORT / "servers" / self.name
            folder = Path(shutil.copytree(source, Path(root, self.name)))
            for file in folder.glob("*.yaml"):
                text = file.read_text().replace("${BUG:-}", self.race or "")
                file.write_text(text.replace(*self.cure) if is_cured and self.cure else text)
            yield folder

    def hunt(self, seed: int, seconds: int, is_cured: bool = False) -> dict[str, Any]:
        """Returns the report of one hunt."""
        command = [str(SUPERVISOR), "hunt", "--json", "--seed", str(seed), "--seconds", str(seconds)]
        with self.folder(is_cured) as folder:
            result = subprocess.run(command, cwd=folder, env=environment(), capture_output=True, text=True, check=False)
        if not result.stdout:
            raise RuntimeError(f"{self.name}: the hunt exited with {result.returncode}\n{result.stderr}")
        report: dict[str, Any] = json.loads(result.stdout)
        return report


def environment() -> dict[str, str]:
    return os.environ | {"OLD_ETCD": str(OLD_ETCD / "bin/etcd")}


SERVERS = {
    server.name: server
    for server in [
        Server("etcd-serializable", ("etcd", "curl"), ('"serializable":true', '"serializable":false')),
        Server("etcd-single-node", ("etcd", "curl", str(OLD_ETCD / "bin/etcd")), ("${OLD_ETCD:-etcd}", "etcd")),
        Server("redis-everysec", ("redis-server", "redis-cli"), ("appendfsync, everysec", "appendfsync, always")),
        Server("redis-sentinel", ("redis-server", "redis-cli", "redis-sentinel"), None),
        Server(
            "zookeeper-stale-read",
            ("java", "/usr/share/java/zookeeper.jar"),
            ("localSessionsEnabled=true", "localSessionsEnabled=false"),
        ),
    ]
}
RACES = {bug: Server(bug, ("python3",), (bug, ""), race=bug) for bug in ("forgets-vote", "counts-retries", "votes-twice")}
