"""A learner at a terminal, in a repository laid out like that of freeCodeCamp's "Build a Peer-to-Peer Network"."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Callable

from cluster import SUPERVISOR, SUPPORT, Cluster
from examples import require

FILES = SUPPORT / "course"
PROJECT = "build-a-peer-to-peer-network"
SOLUTION = (FILES / PROJECT / "node-1/index.js").read_text()


class Learner:
    """Starts in the repository's root, which has the only node_modules. There is no cluster.yaml and no NODE_PATH."""

    def __init__(self, new_cluster: Callable[..., Cluster]) -> None:
        require("node")
        self.cluster = cluster = new_cluster(name=f"repository/{PROJECT}")
        self.directory = root = cluster.directory.parent
        (cluster.directory / "cluster.yaml").unlink()
        shutil.copytree(FILES, root, dirs_exist_ok=True)
        shutil.copytree("/usr/share/nodejs/ws", root / "node_modules/ws")
        shutil.move(root / "dotenv", root / "node_modules")
        (cluster.folder(1) / ".env").write_text(f"PORT={cluster.port(1)}\nMY_PUBLIC_KEY=04ab")
        (cluster.folder(1) / "known-peers.json").write_text(json.dumps([cluster.address(1), cluster.address(3)]))
        self.environment = os.environ | {"PATH": f"{SUPERVISOR.parent}:{os.environ['PATH']}"}
        self.environment.pop("NODE_PATH", None)

    def save(self, mistakes: dict[str, str]) -> None:
        """Saves the solution as node-1/index.js, with each key replaced by its value."""
        program = SOLUTION
        for right, wrong in mistakes.items():
            assert right in program
            program = program.replace(right, wrong)
        (self.cluster.folder(1) / "index.js").write_text(program)

    def type(self, command: str) -> tuple[int, str]:
        """Returns the exit code of a command, and all that the terminal shows."""
        if command.startswith("cd "):
            self.directory = (self.directory / command.removeprefix("cd ")).resolve(strict=True)
            return 0, ""
        result = subprocess.run(
            ["bash", "-c", command], cwd=self.directory, env=self.environment, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False,
        )
        return result.returncode, result.stdout
