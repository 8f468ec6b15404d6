"""Programs that end, hang or listen in the wrong place, and what the user reads about them."""

from __future__ import annotations

import os
import pty
import shutil
import signal
import socket
import struct
import subprocess
import sys
from pathlib import Path

import pytest

from browser import CHROMIUM
from cluster import SUPPORT, Cluster, MakeCluster
from eventually import eventually
from tab import tab

SOURCES = SUPPORT / "programs/failing"
NO_RESTART = "restart: {policy: never}\n"

#: For each source: the compiler, the command, and a part of the reason for each way to fail.
PROGRAMS = {
    "failing.py": ([], [sys.executable, "../failing.py"], {
        "module": "ModuleNotFoundError: No module named 'ledger'",
        "file": "No such file or directory: 'chain.json'",
        "library": "JSONDecodeError: Expecting value",
        "cause": "RuntimeError: cannot pay, caused by KeyError: 'ann'",
        "port": "Address already in use",
        "recursion": "RecursionError",
    }),
    "failing.js": ([], ["node", "../failing.js"], {
        "module": "Error: Cannot find module 'ledger'",
        "file": "no such file or directory, open 'chain.json'",
        "library": "SyntaxError: Unexpected end of JSON input",
        "cause": "Error: cannot pay, caused by RangeError: no such account",
        "peer": "Error: connect ECONNREFUSED",
        "text": "no such account",
    }),
    "failing.go": (["go", "build"], ["../failing"], {
        "panic": "panic: no such account",
        "nil": "nil pointer dereference",
        "file": "panic: open chain.json: no such file",
        "library": "negative Repeat count",
        "deadlock": "fatal error: all goroutines are asleep",
        "thread": "index out of range [7]",
    }),
    "Failing.java": (["javac"], ["java", "-cp", "..", "Failing"], {
        "module": "ClassNotFoundException: Ledger",
        "file": "FileNotFoundException: chain.json",
        "library": 'NumberFormatException: For input string: "ten"',
        "cause": "cannot pay, caused by java.lang.IllegalStateException: no such account",
        "port": "BindException: Address already in use",
        "recursion": "StackOverflowError",
    }),
    "failing.rs": (["rustc"], ["../failing"], {
        "panic": "panic: no such account",
        "file": "No such file or directory",
        "index": "panic: index out of bounds",
        "assertion": "panic: assertion",
        "port": "Address already in use",
        "result": "Error: ParseIntError",
    }),
}


def python(own_program: MakeCluster, program: str, config: str = "") -> Cluster:
    start = "import os, socket, sys, time\nport = int(os.environ['PORT'])\n"
    return own_program(f"worker: {{command: ['{sys.executable}', main.py]}}\n{config}", {"main.py": start + program})


@pytest.mark.parametrize("source", PROGRAMS)
def test_one_line_names_the_reason_and_the_own_source(own_program: MakeCluster, source: str) -> None:
    compiler, command, ways = PROGRAMS[source]
    if compiler and not shutil.which(compiler[0]):
        pytest.skip(f"no {compiler[0]} here")
    nodes = "".join(f"  node-{number}: {{command: {[*command, way]}}}\n" for number, way in enumerate(ways, 1))
    cluster = own_program(f"{NO_RESTART}worker: {{command: {command}}}\noverrides:\n{nodes}", {})
    shutil.copy(SOURCES / source, cluster.directory)
    if compiler:
        subprocess.run([*compiler, source], cwd=cluster.directory, check=True)
    said = cluster.run("up", len(ways)).stderr
    lines = (SOURCES / source).read_text().splitlines()
    for node, (way, reason) in zip(cluster.status()["nodes"], ways.items(), strict=True):
        summary = node["last_exit"].get("summary", "")
        assert reason in summary and f"\n    {summary}\n" in said and "its last log line" not in summary, said
        for number, line in enumerate(lines, 1):
            if line.endswith((f"// {way}", f"# {way}")):
                assert summary.endswith(f" ({source}:{number})")
                assert f"{summary}\n    {node['last_exit']['advice']}\n" in said


def test_a_reason_is_told_once_and_only_of_its_own_process(own_program: MakeCluster) -> None:
    cluster = python(own_program, "if os.path.exists('../quiet'): sys.exit(1)\nimport ledger\n", NO_RESTART)
    for said in (cluster.run("up", 3).stderr, cluster.do("status"), cluster.run("start", 1).stderr):
        assert said.count("No module named 'ledger' (main.py:4)\n    Install the module with pip") == 1, said
    (cluster.directory / "quiet").touch()
    cluster.run("start", 1)
    assert "summary" not in cluster.node(1)["last_exit"]


def test_the_advised_start_runs_the_corrected_command(own_program: MakeCluster) -> None:
    server = "server = socket.create_server(('127.0.0.1', port))\ntime.sleep(600)"
    cluster = python(own_program, server, NO_RESTART)
    file = cluster.directory / "cluster.yaml"
    correct = file.read_text()
    file.write_text(correct.replace("main.py", "mian.py"))
    advised = cluster.run("up", 1).stderr.rpartition("try again with: supervisor ")[2].split()
    file.write_text(correct)
    cluster.do(*advised)
    assert cluster.node(1)["state"] == "ready"


@pytest.mark.parametrize(
    ("command", "advice"), [("./server", "begin its path with ../"), ("python3 ../server.py", "each word as an item of its own")]
)
def test_a_program_that_is_not_in_the_folder_is_explained(new_cluster: MakeCluster, command: str, advice: str) -> None:
    assert advice in new_cluster(f"template: none\nworker: {{command: ['{command}']}}\n").run("up", 1).stderr


def test_an_end_with_code_0_is_no_crash(own_program: MakeCluster) -> None:
    said = python(own_program, "print('hello')", "restart: {limit: {count: 1, within: 30s}}\n").run("up", 2).stderr
    assert "ended by itself without listening on its port" in said and "A node has to start a server" in said
    assert "node-1 | hello" in said and "crash" not in said


@pytest.mark.parametrize("program, remark", [
    ("s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('127.0.1.1', port))", "127.0.1.1:{} only, but other nodes connect to 127.0.0.1"),
    ("s = socket.create_server(('127.0.1.1', port))", "127.0.1.1:{} only, but other nodes connect to 127.0.0.1"),
])
def test_a_wrong_listener_is_named(own_program: MakeCluster, program: str, remark: str) -> None:
    cluster = python(own_program, f"{program}\ntime.sleep(600)\n", f"{NO_RESTART}health: {{startup: 4s}}\n")
    while_waiting, _, at_the_end = cluster.run("up", 1).stderr.partition("node-1 failed")
    for said in (while_waiting, at_the_end, cluster.do("status")):
        assert f"listens on {remark.format(cluster.port(1))}" in said


def test_ipv6_only_is_named_if_it_keeps_a_peer_out(own_program: MakeCluster) -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")
    cluster = python(own_program, """
server, links = socket.create_server(('::1', port), family=socket.AF_INET6), []
if os.environ['NAME'] == 'node-3':
    while not os.path.exists('../dial'): time.sleep(0.02)
    socket.socket().connect_ex(('127.0.0.1', port - 2))
    links.append(socket.create_connection(('::1', port - 2)))
    socket.socket().connect_ex(('127.0.0.1', port - 1))
while True: links.append(server.accept())
""")
    cluster.do("up", 3, "--no-wait")
    eventually(lambda: cluster.node(1)["state"] == cluster.node(2)["state"] == "ready", "two nodes listen")
    (cluster.directory / "dial").touch()
    reason = eventually(lambda: cluster.node(2)["reason"], "node-2 has a remark")
    assert reason == f"listens on [::1]:{cluster.port(2)} only, but other nodes connect to 127.0.0.1"
    assert cluster.node(1)["reason"] is None


def test_a_node_waits_until_old_connections_leave_its_port(untouched_ports: None, own_program: MakeCluster) -> None:
    cluster = python(own_program, """
server, links = socket.socket(), []
server.bind(('127.0.0.1', port))
server.listen()
while True:
    links.append(server.accept()[0])
    links[-1].send(links[-1].recv(1))
""")
    cluster.do("up", 1)
    with socket.create_connection(("127.0.0.1", cluster.port(1))) as client:
        # The reset on closing frees the port, which would otherwise take a minute.
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.send(b"a")
        assert client.recv(1) == b"a"
        os.kill(cluster.node(1)["pid"], signal.SIGKILL)
        eventually(lambda: f"waits for port {cluster.port(1)}" in cluster.do("status"), "the node waits")
        assert cluster.run("wait", "--node", 1, "--timeout", "1s").returncode == 5
        assert cluster.restarts() == 2
        cluster.do("stop", 1)
        cluster.do("up", 1, "--no-wait")
    cluster.do("start", 1)
    assert (cluster.node(1)["state"], cluster.node(1)["reason"]) == ("ready", None)


def test_a_long_computation_is_named_with_its_setting(own_program: MakeCluster, tmp_path: Path) -> None:
    cluster = python(own_program, """
server = socket.create_server(('127.0.0.1', port))
while not server.accept()[0].recv(1): pass
while True: pass
""", "health: {interval: 200ms, timeout: 2s}\n")
    cluster.do("up", 1)
    with socket.create_connection(("127.0.0.1", cluster.port(1))) as client:
        client.send(b"a")
    eventually(cluster.restarts, "the node is restarted")
    for said in (cluster.do("up", 1), cluster.do("status"), cluster.do("events")):
        assert "it was computing" in said and "raise health.timeout in cluster.yaml" in said
    if CHROMIUM:
        with tab(tmp_path / "profile") as page:
            page.open(cluster.do("ui").strip())
            page.wait("document.querySelector('.node')")
            page.click('[data-node="node-1"]')
            page.wait("document.body.textContent.includes('raise health.timeout')")


def test_logs_keep_colours_and_new_lines_with_old_times(own_program: MakeCluster) -> None:
    program = r"print('1500000000 \033[32mblock\033[2J', flush=True); time.sleep(600)"
    cluster = python(own_program, program, "health: {check: none}\n")
    cluster.do("up", 1)
    eventually(lambda: "block" in cluster.do("logs", "--since", "1h"), "the line counts as new")
    for no_colour, shown in [("", b"\033[32mblock\\u{1B}[2J\033[0m"), ("1", b"0 block\\u{1B}[2J")]:
        reader, writer = pty.openpty()
        with open(reader, "rb") as screen, open(writer, "wb") as terminal:
            environment = {**os.environ, "TERM": "xterm", "NO_COLOR": no_colour}
            subprocess.run(cluster.command("logs"), stdout=terminal, env=environment, check=True)
            assert screen.readline().rstrip().endswith(shown)
