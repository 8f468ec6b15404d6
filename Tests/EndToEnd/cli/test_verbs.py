"""The command line: its verbs' help, exit codes and JSON, and two users at once."""

from __future__ import annotations

import json
import os
import pty
import signal
import subprocess
import termios
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster import SUPERVISOR, Cluster
from eventually import eventually
from transactions import transaction

VERBS = (
    "init config check run hunt up ui lesson add remove down status top start stop restart kill pause resume restore exec attach logs events messages record send wait partition heal link rebind bench simulate export completions version help"
).split()
DONE, NO_CLUSTER, WRONG_CONFIGURATION, TIME_RAN_OUT, SOME_ONLY = 0, 3, 4, 5, 6


def supervisor(*arguments: str, directory: Path | None = None) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [SUPERVISOR, *arguments], cwd=directory, capture_output=True, text=True, timeout=30, check=False
    )


class TestHelp:
    @pytest.mark.parametrize("verb", VERBS)
    def test_every_verb_explains_itself_in_two_ways(self, verb: str) -> None:
        by_option, by_verb = supervisor(verb, "--help"), supervisor("help", verb)
        for result in (by_option, by_verb):
            assert result.returncode == DONE, result.stderr
            assert f"supervisor {verb}" in result.stdout
            assert "example" in result.stdout.lower()
        assert by_option.stdout == by_verb.stdout

    def test_help_names_every_verb(self) -> None:
        text = supervisor("help").stdout
        assert [verb for verb in VERBS if verb not in text] == []
        assert supervisor("--help").stdout == text

    def test_version_is_one_line(self) -> None:
        result = supervisor("version")
        assert result.returncode == DONE
        assert len(result.stdout.splitlines()) == 1

    def test_no_colour_without_a_terminal(self, mesh: Cluster) -> None:
        assert "\x1b" not in mesh.do("status") + mesh.do("logs") + supervisor("help").stdout


class TestInit:
    def test_it_writes_a_cluster_that_works(self, tmp_path: Path) -> None:
        result = supervisor("-C", str(tmp_path), "init")
        assert result.returncode == DONE, result.stderr
        assert (tmp_path / "cluster.yaml").read_text().lstrip().startswith("#")
        assert "PORT={{port}}" in (tmp_path / "templates/node/.env.template").read_text()

    @pytest.mark.guards_data
    def test_it_refuses_to_overwrite(self, cluster: Cluster) -> None:
        before = (cluster.directory / "cluster.yaml").read_text()
        result = cluster.run("init")
        assert result.returncode != DONE
        assert "cluster.yaml" in result.stderr
        assert (cluster.directory / "cluster.yaml").read_text() == before


class TestConfig:
    def test_it_prints_a_cluster_yaml_with_every_key(self, cluster: Cluster) -> None:
        text = cluster.do("config")
        assert f"base_port: {cluster.base_port}" in text
        (cluster.directory / "cluster.yaml").write_text(text)
        assert cluster.do("config") == text
        assert json.loads(cluster.do("config", "--json"))["restart"]["limit"] == {"count": 5, "within": "30s"}

    def test_it_reports_every_error(self, new_cluster: Callable[..., Cluster]) -> None:
        result = new_cluster("nodes: 0\nbase_prot: 1\n").run("config")
        assert result.returncode == WRONG_CONFIGURATION
        assert "cluster.yaml:2:8" in result.stderr
        assert "did you mean base_port?" in result.stderr


class TestExitCodes:
    @pytest.mark.parametrize(
        "arguments",
        [["status"], ["add"], ["stop", "1"], ["start", "1"], ["restart", "1"], ["kill", "1"], ["send"], ["wait", "--formed"]],
        ids=" ".join,
    )
    def test_no_cluster_is_3(self, cluster: Cluster, arguments: list[str]) -> None:
        result = cluster.run(*arguments)
        assert result.returncode == NO_CLUSTER, result.stderr
        assert "supervisor up" in result.stderr, "an error says what to type next"
        assert [path.name for path in cluster.directory.iterdir()] == ["cluster.yaml"]

    def test_time_that_ran_out_is_5_and_names_who_lacks_what(self, mesh: Cluster) -> None:
        result = mesh.run("wait", "--node", "node-2", "--state", "stopped", "--timeout", "100ms")
        assert result.returncode == TIME_RAN_OUT
        assert "node-2" in result.stderr and "ready" in result.stderr

    def test_done_for_some_is_6_and_names_the_others(self, mesh: Cluster) -> None:
        result = mesh.run("stop", "node-1", "node-77")
        assert result.returncode == SOME_ONLY, result.stderr
        assert "node-77" in result.stderr
        assert mesh.node(1)["state"] == "stopped"


class TestJSON:
    @pytest.mark.parametrize(
        "arguments", ["status", "up", "add", "stop 2", "restart 1", "kill 3", "send", "wait --formed", "version"]
    )
    def test_what_is_printed_parses(self, mesh: Cluster, arguments: str) -> None:
        for document in documents(mesh.do("--json", *arguments.split())):
            assert isinstance(document, (dict, list))

    def test_status_has_the_documented_shape(self, mesh: Cluster) -> None:
        status = mesh.status()
        assert status.keys() >= {"schema", "name", "directory", "supervisor", "mesh", "nodes"}
        assert status["mesh"] == {
            "formed": True, "converged": True, "links": 3, "links_expected": 3, "links_cut": 0,
            "faults": {
                "revision": 0, "partition": [], "partition_silent": False, "down": [], "down_silent": [], "links": [],
                "seed": 0,
            },
        }
        for number, node in enumerate(status["nodes"], start=1):
            others = [f"node-{other}" for other in (1, 2, 3) if other != number]
            assert (node["name"], node["number"], node["state"]) == (f"node-{number}", number, "ready")
            assert (node["port"], node["address"], node["public"]) == (mesh.port(number), mesh.address(number), True)
            assert sorted(node["peers"]) == others
            assert (node["restarts"], node["last_exit"], node["next_restart_seconds"]) == (0, None, None)
            assert node["directory"] == str(mesh.folder(number))
            assert node["memory_bytes"] > 0 and node["uptime_seconds"] >= 0
            assert os.path.exists(f"/proc/{node['pid']}")


class Window:
    """A terminal in which a command redraws its output."""

    def __init__(self, screen: int) -> None:
        self._screen = screen
        self._shown = b""

    def resize(self, rows: int) -> None:
        termios.tcsetwinsize(self._screen, (rows, 100))

    def next_frame(self) -> list[str]:
        """The lines of the next drawing; the test's time limit ends a wait for one that never comes."""
        while b"\x1b[J" not in self._shown:
            self._shown += os.read(self._screen, 65536)
        frame, _, self._shown = self._shown.partition(b"\x1b[J")
        return frame.decode().splitlines()


@contextmanager
def in_window(command: list[str], rows: int) -> Iterator[Window]:
    pid, screen = pty.fork()
    if pid == 0:
        termios.tcsetwinsize(0, (rows, 100))
        os.execv(command[0], command)
    try:
        yield Window(screen)
    finally:
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
        os.close(screen)


class TestWatch:
    def test_it_fits_the_window_even_after_that_was_resized(self, cluster: Cluster) -> None:
        cluster.do("up", 8)
        with in_window(cluster.command("status", "--watch"), rows=8) as window:
            frame = window.next_frame()
            assert len(frame) < 8
            assert "NODE" in frame[0] and "5 more nodes: 5 ready" in frame[4] and "converged" in frame[6]
            window.resize(rows=20)
            while len(frame := window.next_frame()) < 8:
                pass
            assert [line for number, line in enumerate(frame[1:9], 1) if f"node-{number}" not in line] == []


def documents(text: str) -> list[object]:
    """The JSON in `text`: one document, or one a line."""
    try:
        return [json.loads(text)]
    except json.JSONDecodeError:
        return [json.loads(line) for line in text.splitlines()]


class TestSend:
    def test_it_prints_the_id_once_stored(self, mesh: Cluster) -> None:
        data = transaction()
        assert len(mesh.do("send", json.dumps(data), "--node", "2").strip()) == 64
        assert data in mesh.pool(2)
        mesh.eventually_all_store([data])

    def test_it_reads_lines(self, mesh: Cluster) -> None:
        sent = [transaction() for _ in range(20)]
        ids = mesh.do("send", "-", stdin="".join(json.dumps(data) + "\n" for data in sent)).split()
        assert len(set(ids)) == 20
        mesh.eventually_all_store(sent)

    def test_it_makes_a_valid_sample(self, mesh: Cluster) -> None:
        mesh.do("send")
        mesh.wait_until_converged()
        assert mesh.pool(1)[0].keys() == transaction().keys()

    def test_it_passes_a_refusal_on(self, mesh: Cluster) -> None:
        result = mesh.run("send", json.dumps(transaction() | {"hash": "0" * 64}))
        assert result.returncode == 1
        assert "hash" in result.stderr


class TestLifecycle:
    def test_stop_and_start(self, mesh: Cluster) -> None:
        pid = mesh.node(2)["pid"]
        mesh.do("stop", "2")
        assert mesh.node(2)["state"] == "stopped"
        assert not os.path.exists(f"/proc/{pid}")
        assert mesh.folder(2).exists()
        mesh.do("start", "node-2")
        mesh.wait_until_converged()
        assert mesh.node(2)["state"] == "ready"

    def test_start_names_only_the_nodes_that_it_has_started(self, mesh: Cluster) -> None:
        mesh.do("stop", "2")
        assert mesh.run("start", "all").stderr == "started node-2\n"
        again = mesh.run("start", "1", "2")
        assert (again.returncode, again.stderr) == (0, "node-1 and node-2 are already running\n")

    def test_restart_all_gives_new_processes(self, mesh: Cluster) -> None:
        before = {node["pid"] for node in mesh.status()["nodes"]}
        mesh.do("restart", "all")
        mesh.wait_until_converged()
        assert before.isdisjoint(node["pid"] for node in mesh.status()["nodes"])

    def test_kill_is_followed_by_a_restart(self, mesh: Cluster) -> None:
        mesh.do("kill", "1")
        mesh.wait_until_converged()
        assert mesh.node(1)["restarts"] == 1

    def test_up_grows_a_running_cluster(self, mesh: Cluster) -> None:
        pids = [node["pid"] for node in mesh.status()["nodes"]]
        mesh.do("up", 5)
        nodes = mesh.status()["nodes"]
        assert [node["pid"] for node in nodes[:3]] == pids
        assert len(nodes) == 5

    def test_down_works_when_the_daemon_is_dead(self, mesh: Cluster) -> None:
        os.kill(mesh.status()["supervisor"]["pid"], 9)
        assert mesh.down().returncode == DONE
        eventually(lambda: mesh.processes() == [], "no process is left")
        assert mesh.leftovers() == []

    def test_logs_of_one_node_are_its_own(self, mesh: Cluster) -> None:
        lines = mesh.do("logs", "node-2").splitlines()
        assert lines
        assert not any("node-1 " in line.split("|")[0] for line in lines)


def test_two_ups_at_once_give_one_daemon(cluster: Cluster) -> None:
    both = [
        subprocess.Popen(cluster.command("up", 3), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        for _ in range(2)
    ]
    outputs = [process.communicate(timeout=60) for process in both]
    codes = sorted(process.returncode for process in both)
    assert codes[0] == DONE, outputs
    for process, (_, stderr) in zip(both, outputs):
        assert process.returncode == DONE or str(cluster.directory) in stderr, "the loser says what it met, and where"
    daemon = cluster.status()["supervisor"]["pid"]
    nodes = {node["pid"] for node in cluster.status()["nodes"]}
    assert len(nodes) == 3
    # The daemon may still be writing the new folders to the disk, in a process of its own.
    eventually(lambda: set(cluster.processes()) == nodes | {daemon}, "one daemon and its nodes are left")


@pytest.mark.guards_data
def test_a_transaction_that_is_sent_again_is_already_stored(cluster: Cluster) -> None:
    cluster.do("up", 1)
    first, again = (cluster.run("send", '{"a":1}') for _ in range(2))
    assert (again.returncode, again.stdout) == (0, first.stdout)
    assert "already stored" in again.stderr and "already stored" not in first.stderr


def test_a_long_wait_says_what_is_missing(cluster: Cluster) -> None:
    cluster.do("up", 2)
    cluster.do("partition", 1, 2)
    with subprocess.Popen(cluster.command("wait", "--converged"), stderr=subprocess.PIPE, text=True) as waiting:
        assert any(line.startswith("still waiting: partitioned 1 | 2") for line in waiting.stderr)
        cluster.do("heal")
        assert waiting.wait() == 0
