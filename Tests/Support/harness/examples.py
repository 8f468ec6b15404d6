"""The example clusters in Examples/, as a user copies and starts them."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster import REPOSITORY, SUPERVISOR, Cluster

#: Adds what the examples in JavaScript and Python import, and kubo, to what the nodes inherit.
ENVIRONMENT = {
    "NODE_PATH": "/usr/share/nodejs",
    "PATH": f"{Path(sys.executable).parent}:{REPOSITORY}/.build/kubo/bin:{os.environ['PATH']}",
}


def require(program: str) -> None:
    """Skips the test if `program` is not installed."""
    if shutil.which(program) is None:
        pytest.skip(f"{program} is not installed")


def shell_output(command: str, directory: Path, code: int = 0, prefix: tuple[str, ...] = ()) -> str:
    """Runs a command line of the documentation, which has to exit with `code`. Returns what a terminal would show."""
    result = subprocess.run(
        [*prefix, "bash", "-c", command],
        cwd=directory,
        env=os.environ | ENVIRONMENT | {"PATH": f"{SUPERVISOR.parent}:{ENVIRONMENT['PATH']}"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=240,
        check=False,
    )
    assert result.returncode == code, f"{command}: {result.stdout}"
    return result.stdout


def copy_example(name: str, new_cluster: Callable[..., Cluster]) -> Cluster:
    """Copies an example into a cluster directory of the test's own, built and ready for `up`."""
    require({"node-js": "node", "python": "python3", "go": "go"}[name])
    folder = REPOSITORY / "Examples" / name
    cluster = new_cluster((folder / "cluster.yaml").read_text())
    for file in folder.iterdir():
        if file.is_file() and file.name != "cluster.yaml":
            shutil.copy(file, cluster.directory)
    if name == "go":
        subprocess.run(["go", "build"], cwd=cluster.directory, check=True, timeout=100)
    return cluster
