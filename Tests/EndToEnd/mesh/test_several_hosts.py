"""Nodes on several hosts find each other by name, and nobody else gets in."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import SUPERVISOR, SUPPORT

TOOLS = ["unshare", "ip"]

pytestmark = [
    pytest.mark.guards_data,
    pytest.mark.skipif(
        os.geteuid() != 0 or not all(map(shutil.which, TOOLS)) or not os.path.exists("/dev/net/tun"),
        reason="needs root, unshare, ip and /dev/net/tun, for a network of its own",
    ),
]


def seen(scenario: str, folder: Path) -> list[str]:
    """Runs a scenario in a network of its own, and returns the lines that it prints."""
    (folder / "resolv.conf").write_text("nameserver 10.77.0.1\n")
    script = 'mount --bind resolv.conf /etc/resolv.conf && exec "$@"'
    program = [sys.executable, str(Path(__file__).with_name(scenario)), str(SUPERVISOR.with_name("node-worker"))]
    result = subprocess.run(
        ["unshare", "--mount", "--net", "sh", "-c", script, "sh", *program],
        cwd=folder, env=os.environ | {"PYTHONPATH": str(SUPPORT / "harness")},
        capture_output=True, text=True, timeout=200, check=False,
    )
    if "unshare" in result.stderr and result.returncode == 1 and not result.stdout:
        pytest.skip(f"this machine forbids new namespaces: {result.stderr.strip()}")
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout.splitlines()


def test_a_mesh_of_several_hosts(tmp_path: Path) -> None:
    assert seen("several_hosts.py", tmp_path) == [
        "found by name",
        "warned of a name that does not exist",
        "found a name that appeared later",
        "replaced a host that died, under its name",
        "answers take 50 ms and more: True",
        "joined from far away",
        "stranger reads: 401 401 401 200",
        "stranger joins: 401 401",
        "stranger posts: 401",
        "stranger posts: 401",
        "stranger posts: 401",
        "client with the token reads: []",
        "refused a node with another secret",
    ]
