"""Folders that are mounted in a node's folder, a full disk, and a power cut. The tests need mount namespaces, so root."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest

from cluster import SUPERVISOR
from processes import free_base_port

pytestmark = [
    pytest.mark.guards_data,
    pytest.mark.skipif(
        subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode != 0,
        reason="no mount namespace can be made",
    ),
]

#: Nothing may be left running, whatever fails.
PROLOGUE = """
cd "$1"
echo "base_port: $2" > cluster.yaml
executable="$3"
supervisor() { "$executable" "$@" 2>&1; }
trap 'umount -l node-2/data .supervisor/*/data; supervisor down' EXIT
"""


def run(script: str, directory: Path, prologue: str = "") -> str:
    """Runs a shell script in a cluster's directory, with its own mounts; returns what it prints."""
    arguments = [str(directory), str(free_base_port()), str(SUPERVISOR)]
    command = ["unshare", "-m", "sh", "-c", prologue + PROLOGUE + script, "sh", *arguments]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    return result.stdout


@pytest.mark.parametrize("verb", ["down", "remove 2"])
def test_what_is_mounted_in_a_nodes_folder_is_left(tmp_path: Path, verb: str) -> None:
    output = run(
        f"""
        mkdir own; echo mine > own/thesis
        supervisor up 2
        mkdir node-2/data; mount --bind own node-2/data
        echo; echo "=== delete"; supervisor {verb}; echo "exit code $?"
        cat own/thesis
        # The process that syncs new folders may still have this one open.
        umount --lazy node-2/data
        echo "=== delete again"; supervisor up 2; supervisor down --volumes; echo "exit code $?"
        ls -A
        """,
        tmp_path,
    )
    print(output)
    first, second = output.split("=== delete")[1:]
    assert f"{tmp_path}/node-2/data, where something is mounted; unmount it first" in first
    assert "exit code 1\nmine\n" in first
    assert "exit code 0\ncluster.yaml\nown\n" in second


def test_new_nodes_survive_a_power_cut(tmp_path: Path) -> None:
    """What the file system has written to its image is what a power cut leaves."""
    disk = tmp_path / "disk"
    disk.mkdir()
    output = run(
        """
        sync cluster.yaml
        supervisor up 2
        supervisor send '{"a": 1}'
        supervisor wait --converged
        while pgrep -f "sync-folders $PWD" > /dev/null; do sleep 0.05; done
        sleep 2 # The pools are synchronised 50 ms after the transaction, and no command says when it is done.
        cp ../image ../after
        supervisor down
        cd ..; umount disk; mount -o loop after disk; cd disk
        echo "=== up"; supervisor up 2
        cat node-2/transactions.json
        """,
        disk,
        prologue="""
        cd "$1/.."; truncate -s 64M image
        mkfs.ext4 -q image && mount -o loop image disk || { echo "no loop device"; exit; }
        """,
    )
    if "no loop device" in output:
        pytest.skip("no file system can be made in a file")
    print(output)
    up = output.split("=== up")[1]
    assert "formed a mesh of 2 nodes" in up
    assert '{"a": 1}' in up


def test_down_clears_a_full_disk(tmp_path: Path) -> None:
    output = run(
        """
        supervisor up 1
        supervisor down --keep
        printf '[ {"a": 1} ]' > node-1/transactions.json
        cat /dev/zero > node-1/filler
        echo "=== up"; supervisor up 1
        echo "=== more"; supervisor up 2
        echo "=== down"; supervisor down && supervisor down --volumes; echo "exit code $?"
        ls -A
        """,
        tmp_path,
        prologue='mount -t tmpfs -o size=4m none "$1"\n',
    )
    print(output)
    up, more, down = output.split("=== ")[1:]
    assert "make room on the disk, then start the node again" in up
    assert "make room on the disk, then try again" in more
    assert "exit code 0\ncluster.yaml\n" in down


def test_a_log_says_how_much_a_full_disk_has_cost_it(tmp_path: Path) -> None:
    # The program prints more than its pipe holds, so a part is lost by the time that it makes room.
    output = run(
        """
        echo 'until test -e ../go; do sleep 0.01; done; seq 400000; rm ../filler; echo end; sleep 600' > count.sh
        printf '%s\\n' 'worker: {command: [sh, ../count.sh]}' 'health: {check: none}' >> cluster.yaml
        supervisor up 1
        cat /dev/zero > filler; touch go
        until grep -q '^end' node-1/node.log; do sleep 0.05; done
        echo "=== $(grep -c '^[0-9]' node-1/node.log) $(grep supervisor: node-1/node.log)"
        """,
        tmp_path,
        prologue='mount -t tmpfs -o size=8m none "$1"\n',
    )
    counts = re.search(r"=== (\d+) supervisor: this log has lost (\d+) lines .* No space left on device", output)
    # Each edge of the gap may cut a line.
    assert counts and abs(int(counts[1]) + int(counts[2]) - 400_000) <= 1, output


def test_a_log_marks_its_gap_although_the_disk_stays_full(tmp_path: Path) -> None:
    output = run(
        """
        echo 'echo begun; until test -e ../go; do sleep 0.01; done; seq 400000; rm ../go; sleep 600' > count.sh
        printf '%s\\n' 'worker: {command: [sh, ../count.sh]}' 'health: {check: none}' >> cluster.yaml
        supervisor up 1
        until grep -q begun node-1/node.log; do sleep 0.05; done
        cat /dev/zero > filler; touch go
        while test -e go; do sleep 0.05; done
        supervisor down --keep
        until tail -n 1 node-1/node.log | grep -q supervisor; do sleep 0.05; done
        echo "=== $(tail -n 1 node-1/node.log)"
        """,
        tmp_path,
        prologue='mount -t tmpfs -o size=8m none "$1"\n',
    )
    assert "=== supervisor: this log has lost " in output
