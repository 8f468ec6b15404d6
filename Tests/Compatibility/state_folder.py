"""Keeps a cluster's directory as data, and unpacks it as if its release had left it on this machine."""

from __future__ import annotations

import json
import re
import shutil
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import Cluster

STATES = Path(__file__).with_name("states")
#: What kept folders hold in place of the recording machine's directory and boot id.
DIRECTORY = "/home/ada/mesh"
EARLIER_BOOT = "00000000-0000-0000-0000-000000000000"
THIS_BOOT = Path("/proc/sys/kernel/random/boot_id").read_text().strip()


def summary(cluster: Cluster) -> dict:
    """Returns what a running cluster has to remember from one release to the next."""
    status = cluster.status()
    members = "name", "public", "restarts", "transactions"
    return {
        "name": status["name"],
        "faults": status["mesh"]["faults"],
        "nodes": [{name: node[name] for name in members} | {"pool": cluster.pool(node["number"])} for node in status["nodes"]],
    }


def keep(cluster: Cluster, folder: Path) -> None:
    ignored = shutil.ignore_patterns("*.sock", "*.log", "*.times", ".gitignore")
    shutil.copytree(cluster.directory, folder, symlinks=True, ignore=ignored)
    _rewrite(folder, lambda text: text.replace(str(cluster.directory), DIRECTORY).replace(THIS_BOOT, EARLIER_BOOT))


def unpack(folder: Path, cluster: Cluster) -> None:
    """Copies a kept folder into the cluster's directory, with the cluster's ports and the copy's inodes."""
    base_port = int(re.match(r"base_port: (\d+)", (folder / "cluster.yaml").read_text())[1])
    ports = {str(base_port + number): str(cluster.port(number)) for number in range(10)}
    shutil.copytree(folder, cluster.directory, symlinks=True, dirs_exist_ok=True)
    _rewrite(cluster.directory, lambda text: re.sub(r"\w+", lambda word: ports.get(word[0], word[0]), text))
    _rewrite(cluster.directory, lambda text: text.replace(DIRECTORY, str(cluster.directory)))
    # Git keeps neither modes nor sockets.
    private = cluster.directory / ".supervisor"
    private.chmod(0o700)
    if (private / "lock").exists():
        with socket.socket(socket.AF_UNIX) as stale:
            stale.bind(str(private / "control.sock"))
    with _state(cluster) as state:
        if state["schema"] == 1:
            for node in state["nodes"]:
                copy = cluster.folder(node["number"]).stat()
                node["folder"] = {"device": copy.st_dev, "inode": copy.st_ino}


def revive(cluster: Cluster, start: Callable[[dict], int]) -> None:
    """Points each process of the state file at a live one. `start` gets the node's record and returns a pid."""
    with _state(cluster) as state:
        state["boot_id"] = THIS_BOOT
        for node in state["nodes"]:
            if node["process"]:
                pid = start(node)
                start_ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]  # proc(5), field 22
                node["process"] |= {"pid": pid, "start_ticks": int(start_ticks)}


@contextmanager
def _state(cluster: Cluster) -> Iterator[dict]:
    path = cluster.directory / ".supervisor/state.json"
    state = json.loads(path.read_text())
    yield state
    # The daemon makes a new file each time, so the file is never older than the folders that it names.
    path.unlink()
    path.write_text(json.dumps(state))


def _rewrite(folder: Path, change: Callable[[str], str]) -> None:
    for path in filter(Path.is_file, folder.rglob("*")):
        path.write_text(change(path.read_text()))
