"""`send`, `wait --converged` and `bench broadcast` for a program that only hunt.yaml describes."""

import json
import re
import signal
import subprocess
import sys

import pytest

from eventually import eventually
from examples import ENVIRONMENT, copy_example

# Sends each value once to every other node, in a datagram that holds nothing else.
NODE = """
import http.server, socket, sys, threading
port, first, values = int(sys.argv[1]), int(sys.argv[1]) - int(sys.argv[2]) + 1, []
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("127.0.0.1", port))
class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, text):
        redirects = self.path.startswith("/leader") and port != first
        body = "" if redirects else text()
        self.send_response(307 if redirects else 200)
        self.send_header("Location", f"http://localhost:{first}{self.path}")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())
    def store(self):
        value = self.path.split("/")[-1]
        values.append(value)
        for other in set(range(first, first + 3)) - {port}:
            udp.sendto(value.encode(), ("127.0.0.1", other))
        return "stored"
    def do_PUT(self):
        self.answer(self.store)
    def do_GET(self):
        self.answer(lambda: " ".join({"/last": values[-1:], "/count": [str(len(values))]}.get(self.path, values)))
threading.Thread(target=http.server.HTTPServer(("127.0.0.1", port), Handler).serve_forever).start()
while True:
    values.append(udp.recv(9999).decode())
"""
WRITE = 'write: {http: "PUT /{value}"}\n'
SET = WRITE + "read: {http: GET /}\n"


@pytest.fixture
def cluster(new_cluster):
    command = json.dumps([sys.executable, "-S", "../node.py", "{{port}}", "{{number}}"])
    made = new_cluster(f"template: none\nworker: {{command: {command}}}\nmesh: {{links: none, known_peers: [1]}}\n")
    (made.directory / "node.py").write_text(NODE)
    describe(made, SET)
    made.do("up", 3)
    return made


def describe(cluster, text):
    (cluster.directory / "hunt.yaml").write_text(text)


def bench(cluster, *options):
    return json.loads(cluster.do("bench", "broadcast", "--seconds", 1, "--rate", 5, "--json", *options))["spread"]


@pytest.mark.guards_data
def test_sets_registers_counters_and_commands(cluster):
    for read in [
        "{http: GET /}", "{http: GET /last}\nkeep: register", "{http: GET /count}\nkeep: counter",
        '{command: [curl, -s, "127.0.0.1:{port}/last"]}\nkeep: equal',
    ]:
        describe(cluster, f"{WRITE}read: {read}\n")
        assert "written to node-2, and read from 3 of 3" in cluster.do("send", "--trace", "--node", 2)
        waited = cluster.run("wait", "--converged")
        assert waited.returncode == 0 and ("Their data may still differ" in waited.stderr) == ("command" in read)
        run = bench(cluster)
        assert (run["never_share"], run["bytes_per_byte"], run["curve"][-1]) == (0, 1, [run["all_seconds"], 1])


def test_a_node_that_is_cut_off_is_named(cluster):
    describe(cluster, SET + "settle: 1s\n")
    cluster.do("partition", 3)
    assert cluster.do("send", "-", stdin="v1\r\n\r\nv2\r\n") == "v1\nv2\n"
    result = cluster.run("bench", "broadcast", "--in-place", "--seconds", 1, "--from", 1)
    assert result.returncode == 1 and "never arrived: 33.3 %" in result.stdout and "from node-3" in result.stderr
    cluster.do("heal")
    result = cluster.run("wait", "--converged", "--timeout", "2s")
    assert result.returncode == 5 and "node-3 lacks v1" in result.stderr


def test_a_description_that_cannot_answer_says_what_to_write(cluster):
    assert "add the key `each`" in cluster.run("send", "hello").stderr
    describe(cluster, 'write: {http: "PUT /leader/{value}"}\nread: {http: GET /}\n')
    assert "written to node-1" in cluster.do("send", "--trace", "--node", 3)
    verbs = [["send", "--trace"], ["wait", "--converged"], ["bench", "broadcast"], ["bench", "broadcast", "--in-place"]]
    describe(cluster, WRITE + "read: {http: GET /leader}\n")
    for words in verbs:
        assert "redirects reads to node-1" in cluster.run(*words).stderr
    (cluster.directory / "hunt.yaml").unlink()
    for words in verbs:
        assert "add `write` and `read` to hunt.yaml" in cluster.run(*words).stderr


def test_reads_that_may_mislead(cluster):
    assert "if a node asks other nodes in order to answer a read" in cluster.do("send", "--trace")
    for error, is_advised in ("Connection refused", False), ("no such key", True):
        describe(cluster, WRITE + f"read: {{command: [sh, -c, 'echo {error}; exit 1']}}\n")
        said = cluster.run("wait", "--converged", "--timeout", "1s").stderr
        assert error in said and ("missing:" in said) == is_advised


def test_nodes_with_pools_and_a_description_keep_their_way(new_cluster, monkeypatch):
    monkeypatch.setenv("PATH", ENVIRONMENT["PATH"])
    cluster = copy_example("python", new_cluster)
    log = cluster.directory / "written"
    describe(cluster, f"write: {{command: [sh, -c, 'echo {{value}} >> {log}']}}\nread: {{command: [cat, {log}]}}\n")
    cluster.do("up", 2)
    for value in "v1", "v2":
        cluster.do("send", value)
        assert "stored_on_all" in cluster.do("bench", "broadcast", "--seconds", 1, "--rate", 2, "--json")
        cluster.do("send")
    assert log.read_text() == "v1\nv2\n"


def test_an_unused_pool_does_not_decide(cluster):
    for number in 1, 2, 3:
        (cluster.folder(number) / "transactions.json").write_text("[]")
    assert [cluster.do("send")[0] for _ in range(2)] == ["v", "v"]


def test_the_bench_says_which_nodes_it_measures(cluster):
    cluster.do("remove", 2)
    said = cluster.run("bench", "broadcast", "--churn", "0%/min", "--from", 3).stderr
    assert "temporary cluster with node-1 to node-2" in said and "That cluster has no node-3" in said
    cluster.do("stop", 3)
    assert "The figures leave out node-3 (stopped)." in bench(cluster, "--in-place")["warnings"]


def test_a_watcher_gets_the_wave(cluster):
    with subprocess.Popen(cluster.command("events", "--follow", "--since", 0, "--json", "--timeout", "30s"), stdout=subprocess.PIPE) as watcher:
        watcher.stdout.readline()
        cluster.do("send", "v7")
        seen = set()
        while len(seen) < 3:
            seen |= {one["node"] for one in json.loads(watcher.stdout.readline()).get("wave", {}).get("seen", [])}
        watcher.terminate()


def test_inside_run_the_copy_is_meant(cluster):
    assert "read from 3 of 3" in cluster.do("run", "--", cluster.command()[0], "send", "--trace")
    assert "there was nothing to compare" in cluster.run("wait", "--converged").stderr


def test_churn_spares_the_users_nodes_and_pages_are_compared(cluster):
    pids = [node["pid"] for node in cluster.status()["nodes"]]
    run = bench(cluster, "--churn", "50%/s", "--label", "</script>")
    assert run["churn_per_minute"] > 0 and run["found_share"] is not None and "spared node-1." in str(run["notes"])
    assert "ready when it was written" in str(run["notes"]) and " 0 cases" not in str(run["notes"])
    assert pids == [node["pid"] for node in cluster.status()["nodes"]]
    assert "there was nothing to compare" in cluster.run("wait", "--converged").stderr
    first, second, third = (cluster.directory / f"spread-{number}.html" for number in (1, 2, 3))
    runs = [run, bench(cluster), bench(cluster, "--beside", first, "--beside", second)]
    assert json.loads(re.search(r'id="run">([^<]*)', third.read_text())[1])["runs"] == runs
    first.write_text("my notes")
    assert "contains no benchmark results" in cluster.run("bench", "broadcast", "--beside", first).stderr
    assert "is not a page of bench" in cluster.run("bench", "broadcast", "--output", first).stderr


@pytest.mark.parametrize("end", [signal.SIGINT, signal.SIGKILL])
def test_an_ended_churn_leaves_no_copy(cluster, tmp_path_factory, monkeypatch, end):
    copies = tmp_path_factory.mktemp("copies")
    monkeypatch.setenv("TMPDIR", str(copies))
    with subprocess.Popen(cluster.command("bench", "broadcast", "--churn", "100%/s")) as running:
        events = f"*/mesh{cluster.directory}/.supervisor/events.jsonl"
        eventually(lambda: any("node_removed" in file.read_text() for file in copies.glob(events)), "a node to leave")
        running.send_signal(end)
    eventually(lambda: not any(copies.iterdir()), "the copy to go")
