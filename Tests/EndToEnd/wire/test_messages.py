"""Messages between nodes, as `supervisor messages` and the control API show them."""

from __future__ import annotations

import json
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest

from cluster import Cluster, without_patience
from control import Control
from eventually import eventually
from transactions import transaction

WRONG_USAGE, NO_CLUSTER = 2, 3


@contextmanager
def watching(cluster: Cluster, *options: object) -> Iterator[subprocess.Popen[str]]:
    """`messages -f --json`, from when every node reports."""
    command = cluster.command("messages", "-f", "--json", *options)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as reader:
        try:
            assert any(line.startswith("watching") for line in reader.stderr)
            yield reader
        finally:
            reader.kill()


def read_until(reader: subprocess.Popen[str], links: set[tuple[str, str]]) -> list[dict]:
    """The messages up to the one with which every link was used; the test's time limit ends a wait for one that never is."""
    messages: list[dict] = []
    while links - {(message["from"], message["to"]) for message in messages}:
        messages.append(json.loads(reader.stdout.readline()))
    return messages


def recorded(cluster: Cluster, *options: object) -> list[dict]:
    return [json.loads(line) for line in cluster.do("messages", "--json", *options).splitlines()]


def name(number: int) -> str:
    return f"node-{number}"


class TestWatching:
    def test_a_transaction_is_seen_on_every_link_that_it_takes(self, mesh: Cluster) -> None:
        data = transaction()
        with watching(mesh, "--type", "TRANSACTION") as reader:
            mesh.do("send", json.dumps(data), "--node", 1)
            messages = read_until(reader, {(name(1), name(2)), (name(1), name(3))})
        for message in messages:
            assert message.keys() == {"cursor", "time", "from", "to", "type", "bytes", "text"}
            assert json.loads(message["text"]) == {"type": "TRANSACTION", "data": data}
            assert message["bytes"] == len(message["text"].encode())

    @pytest.mark.parametrize("config", ["", "overrides: {node-3: {websocket: false}}"], ids=["WebSocket", "HTTP"])
    def test_the_first_messages_of_a_new_node_are_seen(self, new_cluster: Callable[..., Cluster], config: str) -> None:
        cluster = new_cluster(config)
        cluster.do("up", 2)
        with watching(cluster, "--type", "HANDSHAKE") as reader:
            cluster.do("add", 2)
            pairs = [(1, 3), (2, 3), (1, 4), (2, 4), (3, 4)]
            links = {(name(one), name(other)) for a, b in pairs for one, other in [(a, b), (b, a)]}
            read_until(reader, links)

    def test_it_ends_with_the_cluster(self, mesh: Cluster) -> None:
        with watching(mesh) as reader:
            mesh.do("down")
            assert without_patience(reader.stderr.read()) == "the cluster was taken down\n"
            assert reader.wait(timeout=20) == 0

    def test_a_restarted_daemon_is_no_reason_to_stop_nodes_from_reporting(self, mesh: Cluster) -> None:
        with watching(mesh):
            mesh.do("status")
        pid = mesh.status()["supervisor"]["pid"]
        subprocess.run(["kill", "-KILL", str(pid)], check=True)
        mesh.do("up")
        with watching(mesh, "--type", "TRANSACTION") as reader:
            mesh.do("send", json.dumps(transaction()), "--node", 2)
            read_until(reader, {(name(2), name(1)), (name(2), name(3))})


class TestRecorded:
    def test_whoever_comes_too_late_is_told_what_to_do(self, mesh: Cluster) -> None:
        mesh.do("send", json.dumps(transaction()))
        result = mesh.run("messages", "--type", "TRANSACTION")
        assert (result.returncode, result.stdout) == (0, "")
        # If a node has reported a HANDSHAKE already, there is something to pass over.
        assert "supervisor messages -f" in result.stderr or "none of the recorded messages matches" in result.stderr
        # Nodes report for a minute more, and what `send` has waited for is there at once.
        mesh.do("send", json.dumps(transaction()), "--node", 1)
        sent = recorded(mesh, "--type", "TRANSACTION")
        to_others = {message["to"]: message for message in sent if message["from"] == name(1)}
        assert len(sent) == 2 and to_others.keys() == {name(2), name(3)}
        assert recorded(mesh, "--type", "TRANSACTION", "-n", 1) == sent[1:]
        assert recorded(mesh, "--link", "1-2", "--type", "TRANSACTION") == [to_others[name(2)]]
        assert recorded(mesh, 3, "--type", "TRANSACTION") == [to_others[name(3)]]
        assert recorded(mesh, "--grep", "nowhere to be found") == []

    def test_lost_and_delayed_messages_say_so(self, mesh: Cluster) -> None:
        mesh.do("link", 1, 2, "--loss", "100%", "--one-way")
        mesh.do("link", 1, 3, "--delay", "50ms")
        mesh.run("messages")
        mesh.do("send", json.dumps(transaction()), "--node", 1)
        lost = recorded(mesh, "--type", "TRANSACTION", "--link", "1-2")[0]
        delayed = recorded(mesh, "--type", "TRANSACTION", "--link", "1-3")[0]
        assert (lost["to"], lost["lost"], "delay_seconds" in lost) == (name(2), True, False)
        assert (delayed["to"], delayed["delay_seconds"], "lost" in delayed) == (name(3), 0.05, False)
        assert "lost" in mesh.do("messages", "--link", "1-2", "--type", "TRANSACTION")


class TestWrongUsage:
    @pytest.mark.parametrize(
        ("options", "words"),
        [
            (["--grep", "a(b"], "Unmatched ("),
            (["--link", "1"], "two nodes such as 1-2"),
            (["--link", "2-2"], "no link to itself"),
            (["-n", "few"], "whole number"),
            (["nobody"], "not a node"),
        ],
        ids=lambda value: " ".join(value) if isinstance(value, list) else "",
    )
    def test_it_is_explained(self, cluster: Cluster, options: list[str], words: str) -> None:
        result = cluster.run("messages", *options)
        assert (result.returncode, words in result.stderr) == (WRONG_USAGE, True), result.stderr

    def test_a_node_that_is_not_there_is_named(self, mesh: Cluster) -> None:
        for options in (["9"], ["--link", "1-9"]):
            result = mesh.run("messages", "-f", *options)
            assert result.returncode != 0 and "node-9" in result.stderr

    def test_without_a_cluster_there_are_none(self, cluster: Cluster) -> None:
        assert cluster.run("messages").returncode == NO_CLUSTER


class TestSlowReaders:
    #: More than the daemon keeps for them.
    FLOOD = 400
    PADDING = "x" * 16_000

    @pytest.mark.guards_data
    def test_they_are_told_what_they_missed_and_hold_nobody_up(self, mesh: Cluster) -> None:
        with Control(mesh.directory) as slow:
            slow.connect()
            slow.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            slow.request("GET", "/v1/messages")
            answer = slow.getresponse()
            assert answer.status == 200
            lines = "".join(json.dumps({"number": number, "pad": self.PADDING}) + "\n" for number in range(self.FLOOD))
            # Each text takes 4 KiB in the daemon, and there are two for each transaction.
            for _ in range(4):
                lines = lines.replace('"number": ', '"number": 1')
                mesh.do("send", "-", stdin=lines)
            mesh.wait_until_converged()
            cursor, skipped = 0, 0
            while not skipped:
                line = answer.readline()
                if line.startswith(b"data: "):
                    event = json.loads(line[6:])
                    skipped = event.get("skipped", 0)
                    assert event["cursor"] == cursor + max(skipped, 1), "no gap without a word"
                    cursor = event["cursor"]

    def test_a_suspended_command_goes_on_later(self, mesh: Cluster) -> None:
        with watching(mesh, "--type", "TRANSACTION") as reader:
            reader.send_signal(signal.SIGSTOP)
            mesh.do("send", json.dumps(transaction()), "--node", 1)
            reader.send_signal(signal.SIGCONT)
            read_until(reader, {(name(1), name(2)), (name(1), name(3))})


def test_nobody_reports_while_nobody_watches(mesh: Cluster) -> None:
    mesh.do("send", json.dumps(transaction()))
    assert recorded(mesh, "--type", "TRANSACTION") == []
    eventually(lambda: recorded(mesh, "-n", "all"), "nodes compare their pools now and then, and say so")
