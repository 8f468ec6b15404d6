"""Events: none is lost when the daemon ends or its connection to a reader is cut, and they can be read without a daemon."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from cluster import Cluster, without_patience
from control import Control


class Doorkeeper:
    """Stands at the control socket's place and passes on what clients and daemon say, until it cuts them off."""

    def __init__(self, place: Path) -> None:
        self._place = place
        self.inner = place.with_suffix(".inner")
        place.rename(self.inner)
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(place))
        self._listener.listen()
        self._listener.settimeout(30)

    def let_in(self) -> tuple[socket.socket, socket.socket]:
        """The next client, and a connection to the daemon for it."""
        client, _ = self._listener.accept()
        daemon = socket.socket(socket.AF_UNIX)
        daemon.connect(str(self.inner))
        for end in (client, daemon):
            end.settimeout(30)
        return client, daemon

    def close(self) -> None:
        self._listener.close()
        self._place.unlink()
        self.inner.rename(self._place)


def pass_on(source: socket.socket, target: socket.socket, until: bytes) -> bytes:
    """Passes bytes on until these have passed, and returns all that did."""
    passed = b""
    while until not in passed:
        piece = source.recv(65536)
        assert piece, f"ended before {until!r}: {passed!r}"
        target.sendall(piece)
        passed += piece
    return passed


def next_line(reader: subprocess.Popen[str]) -> dict:
    """The next event; the test's time limit ends a wait for one that never comes."""
    return json.loads(reader.stdout.readline())


@pytest.fixture
def door(mesh: Cluster) -> Iterator[Doorkeeper]:
    with closing(Doorkeeper(mesh.directory / ".supervisor/control.sock")) as door:
        yield door


@pytest.mark.guards_data
def test_a_reader_that_is_cut_off_goes_on_behind_its_last_event(mesh: Cluster, door: Doorkeeper) -> None:
    with Control(mesh.directory) as control:
        control.path = door.inner
        with subprocess.Popen(mesh.command("events", "-f", "--json"), stdout=subprocess.PIPE, text=True) as reader:
            try:
                client, daemon = door.let_in()
                pass_on(client, daemon, until=b"\r\n\r\n")
                pass_on(daemon, client, until=b"\r\n\r\n")
                assert control.ask("POST", "/v1/nodes/node-2/pause")[0] == 200
                pass_on(daemon, client, until=b'"state":"paused"')
                for end in (client, daemon):
                    end.close()
                # What happens while nobody is there comes all the same.
                assert control.ask("POST", "/v1/nodes/node-2/resume")[0] == 200
                client, daemon = door.let_in()
                assert b"Last-Event-ID: " in pass_on(client, daemon, until=b"\r\n\r\n")
                pass_on(daemon, client, until=b'"state":"ready"')
                events = [next_line(reader)]
                while events[-1].get("state") != "ready":
                    events.append(next_line(reader))
            finally:
                reader.kill()
    assert events[0]["state"] == "paused"
    cursors = [event["cursor"] for event in events]
    assert cursors == list(range(cursors[0], cursors[0] + len(cursors))), "none is missing, and none comes twice"


def events(cluster: Cluster, *arguments: object) -> list[dict]:
    """What `events` shows."""
    return [json.loads(line) for line in cluster.do("events", "--json", *arguments).splitlines()]


def daemon_of(cluster: Cluster) -> int:
    return cluster.status()["supervisor"]["pid"]


def ends_after(cluster: Cluster, end: Callable[[Cluster], object], *verb: str) -> tuple[int, list[str], str]:
    """Runs a verb that follows, ends the cluster once it has begun, and returns its exit code, lines and remarks."""
    with subprocess.Popen(
        cluster.command(*verb), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as reader:
        try:
            first = reader.stdout.readline()
            end(cluster)
            rest, errors = reader.stdout.read(), without_patience(reader.stderr.read())
            code = reader.wait()
        finally:
            reader.kill()
    return code, (first + rest).splitlines(), errors


def down_keeping(cluster: Cluster) -> None:
    cluster.do("down", "--keep")


def terminate(cluster: Cluster) -> None:
    os.kill(daemon_of(cluster), signal.SIGTERM)


class TestTheEndOfTheCluster:
    @pytest.mark.parametrize("end", [down_keeping, terminate])
    @pytest.mark.guards_data
    def test_the_last_events_are_told_and_kept(self, mesh: Cluster, end: Callable[[Cluster], None]) -> None:
        code, lines, errors = ends_after(mesh, end, "events", "-f", "--since", "0", "--json")
        assert (code, errors) == (0, "the cluster was taken down\n")
        told = [json.loads(line) for line in lines]
        assert sum(event.get("state") == "stopped" for event in told) == 3
        assert told[-1]["message"] == "the cluster is down"
        assert events(mesh) == told, "the file has them, too"

    @pytest.mark.guards_data
    def test_a_reader_that_is_far_behind_gets_the_end_from_the_file(self, cluster: Cluster) -> None:
        """More than pipes and sockets hold waits for the reader, longer than the daemon does."""
        long = {"time": "2026-01-01T00:00:00.000Z", "event": "supervisor", "message": "x" * 2000}
        folder = cluster.directory / ".supervisor"
        folder.mkdir(mode=0o700)
        old = [json.dumps({"cursor": number, **long}) + "\n" for number in range(1, 901)]
        (folder / "events.jsonl").write_text("".join(old))
        cluster.do("up", 3)
        code, lines, errors = ends_after(cluster, down_keeping, "events", "-f", "--since", "0", "--json")
        assert (code, errors) == (0, "the cluster was taken down\n")
        assert [json.loads(line) for line in lines] == events(cluster)

    def test_logs_and_status_end_with_it(self, mesh: Cluster) -> None:
        assert ends_after(mesh, down_keeping, "status", "--watch", "--json")[0::2] == (0, "the cluster was taken down\n")
        mesh.do("up", 3)
        code, lines, errors = ends_after(mesh, down_keeping, "logs", "-f")
        assert (code, errors) == (0, "the cluster was taken down\n")
        assert len(lines) == sum(len(path.read_text().splitlines()) for path in mesh.directory.glob("node-*/node.log"))


class TestWithoutADaemon:
    @pytest.mark.guards_data
    def test_events_are_those_that_it_left(self, mesh: Cluster) -> None:
        known = events(mesh)
        pid = daemon_of(mesh)
        code, lines, errors = ends_after(
            mesh, lambda _: os.kill(pid, signal.SIGKILL), "events", "-f", "--since", "0", "--json"
        )
        assert code == 3 and "its nodes may still be running" in errors
        assert [json.loads(line) for line in lines] == known
        with (mesh.directory / ".supervisor/events.jsonl").open("a") as file:
            file.write('{"cursor":1000,"ti')  # as a daemon leaves it that is killed while it writes
        assert events(mesh) == known
        assert events(mesh, "--since", known[-2]["cursor"]) == known[-1:]
        assert mesh.run("events", "-f").returncode == 3, "there is nothing to follow"

    def test_a_cluster_that_never_was_has_none(self, cluster: Cluster) -> None:
        assert cluster.run("events").returncode == 3
