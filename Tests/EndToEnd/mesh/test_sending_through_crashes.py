"""`send` does not give up, and tells the truth, when the node that it has chosen goes away."""

import json
import os
import signal
import subprocess

import pytest

from eventually import eventually
from feeds import id_of
from growing import orders
from processes import kill_and_wait

pytestmark = pytest.mark.guards_data

COUNT = 3_000


def send_to_a_dying_node(cluster, tmp_path, *options):
    """Kills node-1 while it has unanswered transactions of `send -`, and returns the command's result."""
    (tmp_path / "input").write_text("".join(json.dumps(data) + "\n" for data in orders(COUNT)))
    victim = cluster.node(1)["pid"]
    os.kill(victim, signal.SIGSTOP)
    with (tmp_path / "input").open() as lines:
        command = cluster.command("send", "-", *options)
        with subprocess.Popen(command, stdin=lines, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as send:
            eventually(lambda: unread_bytes(victim) > 0, "the first batch waits for node-1")
            kill_and_wait(victim)
            output, errors = send.communicate(timeout=60)
    return subprocess.CompletedProcess(command, send.returncode, output, errors)


def unread_bytes(pid):
    """The bytes that wait in the Unix sockets of a process."""
    sockets = subprocess.run(["ss", "--unix", "--processes", "--no-header"], capture_output=True, text=True, check=True)
    return sum(int(line.split()[2]) for line in sockets.stdout.splitlines() if f"pid={pid}," in line)


@pytest.mark.parametrize("options", [[], ["--node", 1]], ids=["to another node", "after the restart"])
def test_unanswered_transactions_are_sent_again(mesh, tmp_path, options):
    result = send_to_a_dying_node(mesh, tmp_path, *options)
    assert result.returncode == 0, result.stderr
    assert result.stdout.split() == [id_of(data) for data in orders(COUNT)]
    mesh.eventually_all_store(orders(COUNT))


def test_unanswered_transactions_are_not_called_not_stored(new_cluster, tmp_path):
    cluster = new_cluster("restart: {policy: never}")
    cluster.do("up", 1)
    result = send_to_a_dying_node(cluster, tmp_path)
    assert result.returncode != 0
    assert "may or may not be stored, because a node exited before it answered" in result.stderr
    assert f"{COUNT} of {COUNT} transactions were not stored" not in result.stderr
