"""A copy has a loopback of its own: programs keep their ports, and never meet the user's cluster or another copy."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import SUPERVISOR, SUPPORT, Cluster
from data_checks import checking_data
from eventually import eventually
from hunted import BROKEN
from processes import processes_of

LINE_CLIENTS = "write: {line: 'ADD {value}', yes: OK}\nread: {line: GET, yes: OK}\nkeep: acknowledged\nsettle: 20s\n"
#: The other nodes go on gossiping to node-2 while it is dead, and a client writes to it.
STORY = "nodes 3\n0ms write v1 at node-1\n10ms kill node-2 for 200ms\n100ms write v2 at node-2\n150ms write v3 at node-3\n"
AGAIN = ["hunt", "again", "--times", "2", "--clusters", "2", "--json"]
#: Sends a line to a port of 127.0.0.1, and prints the answer.
CLIENT = """
import socket, sys
with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as connection:
    connection.sendall(" ".join(sys.argv[2:]).encode() + b"\\n")
    print(connection.makefile().readline())
"""
FAST_OPEN = """
import contextlib, socket
with contextlib.suppress(OSError), socket.socket() as early:
    early.sendto(b"GET\\n", socket.MSG_FASTOPEN, ("127.0.0.1", {port}))
    early.recv(100)
"""
PASSED_SOCKET = """
import os, socket
made, (near, far) = socket.socket(type=socket.SOCK_DGRAM), socket.socketpair()
made.connect(("127.0.0.1", {port}))
socket.send_fds(near, [b"."], [made.fileno()])
os.write(socket.recv_fds(far, 1, 1)[1][0], b"unseen")
"""
PYTHON = f"{sys.executable}, -S"


class Project:
    """A user's directory with fixed_ports.py, and what the nodes of that directory and of its copies have reported."""

    def __init__(self, cluster: Cluster, outside: Path) -> None:
        self.cluster, self.outside = cluster, outside
        source = (SUPPORT / "programs/fixed_ports.py").read_text()
        self.write("node.py", source.replace("BASE_PORT = 4000", f"BASE_PORT = {cluster.base_port}"))
        self.write("client.py", CLIENT)
        self.write("hunt.yaml", LINE_CLIENTS)
        self.write("hunt/1.story", STORY)

    def write(self, path: str, text: str) -> None:
        (self.cluster.directory / path).parent.mkdir(exist_ok=True)
        opening = f"allow_outside: {self.outside}\n" if path == "cluster.yaml" else ""
        (self.cluster.directory / path).write_text(opening + text)

    def configure(self, transport: str = "tcp", hosts: str = "shared", more: str = "") -> None:
        command = f"{PYTHON}, ../node.py, '{{{{number}}}}', {transport}"
        if hosts == "shared":
            config = f"base_port: {self.cluster.base_port}\nworker: {{command: [{command}]}}\n"
        else:
            config = f"hosts: separate\nworker: {{port: {self.cluster.base_port}, command: [{command}, '{{{{list.hosts}}}}']}}\n"
            config += "lists: {hosts: {each: '{{host}}'}}\n"
        self.write("cluster.yaml", f"nodes: 3\ntemplate: none\n{config}{more}")

    def hunt(self, *arguments: object) -> dict:
        result = self.cluster.run(*arguments)
        with checking_data():
            assert result.returncode != BROKEN, result.stdout + result.stderr
        assert result.returncode == 0, result.stdout + result.stderr
        return json.loads(result.stdout)

    def reported(self, file: str) -> dict[str, list[str]]:
        """Returns the lines of a report by the directory of the cluster."""
        path, lines = self.outside / file, {}
        for line in path.read_text().splitlines() if path.exists() else []:
            directory, _, text = line.partition(" ")
            lines.setdefault(directory, []).append(text)
        return lines

    def copies_in(self, file: str) -> list[list[str]]:
        return [lines for directory, lines in self.reported(file).items() if directory != str(self.cluster.directory)]

    def assert_untouched(self) -> None:
        """The user's nodes have had no client, and no node anywhere has heard from a stranger."""
        with checking_data():
            assert self.reported("strangers") == {}
            assert str(self.cluster.directory) not in self.reported("clients")


@pytest.fixture(autouse=True)
def outside(tmp_path, monkeypatch):
    """The folder for reports. The copies lie beside it, and have to be gone after the test."""
    for variable in "OUTSIDE", "TMPDIR":
        (tmp_path / variable).mkdir()
        monkeypatch.setenv(variable, str(tmp_path / variable))
    yield tmp_path / "OUTSIDE"
    scratch = tmp_path / "TMPDIR"
    eventually(lambda: not list(scratch.iterdir()) and not processes_of(scratch), "the copies are gone")


@pytest.fixture
def project(cluster, outside):
    return Project(cluster, outside)


@pytest.mark.parametrize("transport", ["tcp", "udp"])
@pytest.mark.parametrize("hosts", ["shared", "separate"])
def test_copies_run_beside_each_other_and_the_cluster(project, hosts, transport):
    project.configure(transport, hosts)
    project.cluster.do("up")
    pids = project.cluster.pids()
    [story] = project.hunt(*AGAIN)["stories"]
    assert (story["lives"], story["breaches"], story["faults"]) == (2, 0, 1)
    assert [set(lines) >= {"1>2", "1>3", "3>1", "3>2"} for lines in project.copies_in("heard")] == [True, True]
    project.assert_untouched()
    assert project.cluster.pids() == pids


@pytest.mark.parametrize("transport", ["tcp", "udp"])
@pytest.mark.parametrize("hosts", ["shared", "separate"])
def test_the_cluster_starts_and_restarts_during_a_hunt(project, hosts, transport):
    project.configure(transport, hosts)
    command = project.cluster.command("hunt", "--faults", "kill", "--clusters", 2)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as hunt:
        try:
            eventually(lambda: project.copies_in("heard"), "a copy gossips")
            project.cluster.do("up")
            project.cluster.do("restart", "all")
            project.cluster.do("wait", "--formed")
            assert hunt.poll() is None, hunt.stdout.read()
        finally:
            hunt.terminate()
            hunt.communicate()
    project.assert_untouched()


def test_fixed_addresses_of_commands_lead_to_the_copy(project):
    """Clients, hooks and the judge all dial node-2, also while it is dead."""
    port = project.cluster.port(2)
    project.configure()
    project.cluster.do("up")
    project.configure(more=f"hooks: {{ready: [{PYTHON}, ../client.py, '{port}', ADD, hook]}}\n")
    client = f"{PYTHON}, client.py, '{port}'"
    clients = f"write: {{command: [{client}, ADD, '{{value}}'], timeout: 20s}}\nread: {{command: [{client}, GET], timeout: 20s}}\n"
    project.write("hunt.yaml", f"{clients}keep: [{client}, ADD, judge]\nsettle: 10s\n")
    project.hunt(*AGAIN)
    assert [set(lines) >= {"ADD hook", "ADD v0", "ADD judge"} for lines in project.copies_in("clients")] == [True, True]
    project.assert_untouched()


def test_a_node_that_the_copy_lacks_is_not_the_users(project):
    project.configure()
    project.cluster.do("up")
    project.write("hunt/1.story", "nodes 2\n0ms write v1 at node-1\n")
    notes = project.hunt(*AGAIN)["notes"]
    kept = f"not allowed to reach TCP port {project.cluster.port(3)}, because it belongs to the running cluster in {project.cluster.directory}"
    assert sum(kept in note for note in notes) == 1, notes
    project.assert_untouched()


def test_a_datagram_to_a_node_that_the_copy_lacks_is_lost(project):
    project.configure("udp")
    project.cluster.do("up")
    project.write("hunt/1.story", "nodes 2\n0ms write v1 at node-1\n")
    project.hunt(*AGAIN)
    project.assert_untouched()


def test_a_passed_udp_socket_does_not_reach_the_cluster(project):
    """The wire does not see what is written to it."""
    project.configure()
    program = (project.cluster.directory / "node.py").read_text()
    project.write("node.py", PASSED_SOCKET.format(port=project.cluster.port(1)) + program)
    with socket.socket(type=socket.SOCK_DGRAM) as users:
        users.bind(("127.0.0.1", project.cluster.port(1)))
        project.hunt(*AGAIN)
        with pytest.raises(BlockingIOError):
            users.recv(100, socket.MSG_DONTWAIT)


def test_tcp_fast_open_does_not_reach_the_cluster(project):
    """It connects without a call of connect."""
    project.configure()
    project.cluster.do("up")
    program = (project.cluster.directory / "node.py").read_text()
    project.write("node.py", FAST_OPEN.format(port=project.cluster.port(1)) + program)
    project.hunt(*AGAIN)
    project.assert_untouched()


def test_a_judge_is_told_the_hosts(project):
    project.configure(hosts="separate")
    project.write("judge.sh", 'echo "judge $HUNT_HOSTS" >> "$OUTSIDE/hosts"')
    project.write("write.sh", 'echo "client $1" >> "$OUTSIDE/hosts"')
    clients = "write: {command: [sh, write.sh, '{host}', '{value}']}\nread: {command: [echo, v0]}\n"
    project.write("hunt.yaml", f"{clients}keep: [sh, judge.sh]\nsettle: 100ms\n")
    project.hunt("hunt", "again", "--times", 1, "--clusters", 1, "--json")
    reported = project.reported("hosts")
    hosts = reported["judge"][-1].split()
    assert len(set(hosts)) == 3 and set(reported["client"]) == set(hosts)


@pytest.mark.parametrize("hosts", ["shared", "separate"])
def test_check_runs_a_fixed_port_beside_the_cluster(project, hosts):
    cluster = project.cluster
    port = cluster.port(1)
    fixed = f"{port} + {{{{number}}}} - 1" if hosts == "shared" else port
    command = f"""[sh, -c, 'PORT=$(({fixed})) exec "$0" node-worker', {SUPERVISOR}]"""
    if hosts == "shared":
        project.write("cluster.yaml", f"base_port: {cluster.base_port}\nworker: {{command: {command}}}\n")
    else:
        advertise = "{ADVERTISE: '{{address}}'}"
        project.write("cluster.yaml", f"hosts: separate\nworker: {{port: {port}, command: {command}, env: {advertise}}}\n")
    cluster.do("up", 3)
    rules = json.loads(cluster.do("check", "--json"))["rules"]
    assert {rule["result"] for rule in rules} == {"kept"}, rules
    assert [cluster.pool(number) for number in (1, 2, 3)] == [[], [], []]
    assert cluster.restarts() == 0


@pytest.mark.parametrize("verb", [AGAIN[:-1], ["check", "--only", "3"]], ids=["hunt", "check"])
@pytest.mark.parametrize("hosts", ["shared", "separate"])
def test_a_service_of_the_machine_is_refused_and_nobody_is_accused(project, hosts, verb):
    port = project.cluster.outsider_port()
    project.write("node.sh", f'set -e\n{sys.executable} -S ../dial.py\nexec {SUPERVISOR} node-worker\n')
    project.write("dial.py", f"import socket\nsocket.create_connection(('127.0.0.1', {port})).sendall(b'hello')\n")
    project.write("cluster.yaml", f"hosts: {hosts}\nworker: {{command: [sh, ../node.sh]}}\n")
    project.write("hunt.yaml", "keep: acknowledged\n")
    project.write("hunt/1.story", "nodes 2\n0ms write v1 at node-1\n")
    with socket.create_server(("127.0.0.1", port), backlog=128) as service:
        result = project.cluster.run(*verb)
        output = result.stdout + result.stderr
        assert result.returncode == 4 and f'"localhost:{port}"]' in output, output
        service.setblocking(False)
        with pytest.raises(BlockingIOError):
            service.accept()


@pytest.mark.parametrize("verb", [AGAIN[:-1], ["check", "--only", "3"]], ids=["hunt", "check"])
def test_without_the_wire_a_copy_moves_and_warns(project, verb):
    project.write("node.sh", f'echo "port $1" >> "$OUTSIDE/ports"\nexec {SUPERVISOR} node-worker\n')
    worker = "worker: {command: [sh, ../node.sh, '{{port}}']}"
    project.write("cluster.yaml", f"base_port: {project.cluster.base_port}\nwire: off\n{worker}\n")
    project.write("hunt.yaml", "keep: acknowledged\n")
    project.write("hunt/1.story", "nodes 1\n0ms write v1 at node-1\n")
    result = project.cluster.run(*verb)
    assert result.returncode == 0, result.stdout + result.stderr
    assert result.stderr.count("is not fully sealed") == 1
    assert "not possible here: cluster.yaml has `wire: off`" in result.stderr
    assert str(project.cluster.port(1)) not in project.reported("ports")["port"]


def test_datagrams_are_duplicated_and_reordered(project):
    project.configure("udp")
    project.write("hunt.yaml", LINE_CLIENTS + "life: 1s\n")  # a fault counts only if it lasts until a datagram meets it
    report = project.hunt("hunt", "--seconds", 8, "--seed", 1, "--faults", "duplicate,reorder", "--clusters", 2, "--json")
    assert report["faults"] and set(report["faults"]) <= {"duplicate", "reorder"}, report
    assert not any("not tried" in note for note in report["notes"])
    project.assert_untouched()


def test_connections_are_neither_duplicated_nor_reordered(project):
    project.configure("tcp")
    report = project.hunt("hunt", "--seconds", 1, "--seed", 2, "--faults", "kill,duplicate,reorder", "--clusters", 2, "--json")
    assert set(report["faults"]) <= {"kill"}
    assert "not tried: duplicate, reorder (the nodes have sent no datagrams)" in report["notes"]
