"""The figures of `bench broadcast` if values are slow or lost, and if one of our processes is killed."""

import json
import os
import signal
import subprocess
import sys

import pytest

from eventually import eventually

# Sends each value once to every other node. The words after the port and the number choose its flaws.
NODE = """
import socket, socketserver, sys, threading, time
port, number, flaws, values = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:], {}
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("127.0.0.1", port))
def spread(text):
    for other in {1, 2, 3} - {number}:
        udp.sendto(text, ("127.0.0.1", port - number + other))
def beat():
    while not time.sleep(0.05):
        spread(b"beat " + b"x" * 100)
def store(key, value):
    values.setdefault(key, []).append(value)
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        if not (words := self.rfile.readline().split()):
            return
        if len(words) == 3:
            store(*words[1:])
            print("written", flush=True)
            spread(b" ".join(words[1:]))
            time.sleep(1.5 if "slow-answer" in flaws else 0)
        self.wfile.write(b" ".join(values.get(words[1], [])[-1 if "replaces" in flaws else 0:]) + b" ok\\n")
class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, request_queue_size = True, 128
threading.Thread(target=Server(("127.0.0.1", port), Handler).serve_forever).start()
if "beats" in flaws:
    threading.Thread(target=beat).start()
while True:
    words = udp.recv(9999).split()
    if words[0] != b"beat" and not ("deaf" in flaws and number == 3):
        threading.Timer(3 if "slow" in flaws else 0, store, words).start()
"""


@pytest.fixture
def store(new_cluster):
    def make(*flaws, key="{key}", more=""):
        command = json.dumps([sys.executable, "-S", "../node.py", "{{port}}", "{{number}}", *flaws])
        mesh = "mesh: {links: none, known_peers: [1, 2]}"
        cluster = new_cluster(f"nodes: 3\ntemplate: none\nworker: {{command: {command}}}\n{mesh}\n")
        (cluster.directory / "node.py").write_text(NODE)
        requests = f'write: {{line: "PUT {key} {{value}}", yes: ok, timeout: 9s}}\nread: {{line: "GET {key}", yes: ok}}\n'
        (cluster.directory / "hunt.yaml").write_text(requests + more)
        cluster.do("up")
        return cluster

    return make


def bench(cluster, *options):
    place = [] if "--churn" in options else ["--in-place"]
    return json.loads(cluster.run("bench", "broadcast", *place, "--from", 1, "--json", *options).stdout)


def start_bench(cluster, has_begun, *options):
    command = cluster.command("bench", "broadcast", "--in-place", "--from", 1, "--seconds", 4, "--rate", 20, "--json", *options)
    running = subprocess.Popen(command, stdout=subprocess.PIPE)
    eventually(has_begun, "the bench writes")
    return running


def has_written(cluster):
    return lambda: (cluster.folder(1) / "node.log").read_text().count("written") > 2


@pytest.mark.parametrize("flaw, key", [("slow", "{key}"), ("slow", "set"), ("slow-answer", "{key}")])
@pytest.mark.guards_data
def test_a_slow_program_gets_the_same_load(store, flaw, key):
    run = bench(store(flaw, key=key), "--seconds", 3, "--rate", 10)["spread"]
    assert run["values"] > 12 and run["never_share"] == 0


@pytest.mark.guards_data
def test_a_slow_register_loses_nothing(store):
    run = bench(store("slow", "replaces", key="one"), "--seconds", 2, "--rate", 10)["spread"]
    assert run["never_share"] == 0 and "which they might replace" in str(run["warnings"])


@pytest.mark.parametrize("key, keep", [("{key}", "acknowledged"), ("one", "register")])
def test_the_upkeep_of_a_vain_wait_is_not_charged(store, key, keep):
    cluster = store("deaf", "beats", "replaces", key=key, more=f"settle: 5s\nkeep: {keep}\n")

    def sent():
        return sum(node["bytes_sent"] for node in cluster.status()["nodes"])

    before = sent()
    run = bench(cluster, "--seconds", 1 if keep == "acknowledged" else 7)["spread"]
    assert run["bytes_per_byte"] * run["values"] * run["value_bytes"] < (sent() - before) / 2
    assert "only waiting for missing values" in str(run["notes"])


@pytest.mark.guards_data
def test_churn_hides_no_loss(store):
    run = bench(store("deaf", more="settle: 5s\n"), "--seconds", 4, "--rate", 5, "--churn", "12%/s")["spread"]
    assert run["churn_per_minute"] > 0 and "the node was removed before the wait had ended" in str(run["notes"])
    assert run["never_share"] > 0.25 and run["all_seconds"] is None


def test_the_copy_for_churn_has_as_many_peers_as_a_running_cluster_with_roles(store):
    cluster = store()
    cluster.do("down")
    config = cluster.directory / "cluster.yaml"
    config.write_text(config.read_text().replace("nodes: 3", "roles: {gateway: {}, peer: {nodes: 2}}"))
    cluster.do("up", 4)
    said = cluster.run("bench", "broadcast", "--churn", "0%/min", "--from", 6).stderr
    assert "peer-3 and peer-4, set up by cluster.yaml" in said


def test_wait_compares_the_keys_of_a_bench_even_if_that_was_killed(store):
    cluster = store()
    assert bench(cluster, "--seconds", 3, "--rate", 50)["sent"] > 0
    assert "there was nothing to compare" not in cluster.run("wait", "--converged").stderr
    cluster.do("partition", 3)
    written = (cluster.folder(1) / "node.log").read_text().count("written")
    with start_bench(cluster, lambda: (cluster.folder(1) / "node.log").read_text().count("written") > written) as running:
        running.kill()
    cluster.do("heal")
    result = cluster.run("wait", "--converged", "--timeout", "5s")
    assert result.returncode == 5 and "node-3 lacks v" in result.stderr
    cluster.do("down", "--volumes")
    assert not (cluster.directory / ".supervisor").exists()


def test_the_bytes_of_a_killed_wire_are_not_known(store):
    cluster = store("beats", more="settle: 1s\n")
    assert cluster.status()["wire_pid"] == cluster.wire_process()
    with start_bench(cluster, has_written(cluster)) as running:
        os.kill(cluster.wire_process(), signal.SIGKILL)
        run = json.load(running.stdout)["spread"]
    assert run["bytes_per_byte"] is None and "The wire process exited" in str(run["warnings"])


def test_the_counts_of_a_killed_node_are_not_known(mesh):
    with start_bench(mesh, lambda: mesh.pool(2)) as running:
        mesh.do("kill", 2)
        report = json.load(running.stdout)
    assert (report["messages_per_transaction"], report["spread"]["bytes_per_byte"]) == (None, None)


def test_a_cut_link_does_not_lower_the_rate_of_transactions(mesh):
    mesh.do("partition", 3)
    assert bench(mesh, "--seconds", 2, "--rate", 20, "--size", 65536)["sent"] > 16


# Refuses every transaction, with "data" before "type", and dials whoever sends a HANDSHAKE.
SORTING_NODE = """
import json, os
from websockets.sync.client import connect
from websockets.sync.server import serve
port, peers = int(os.environ["PORT"]), []
def answer(link):
    for message in map(json.loads, link):
        if message["type"] == "HANDSHAKE":
            peers.append(connect(message["data"][-1]))
            peers[-1].send(json.dumps({"type": "HANDSHAKE", "data": [f"ws://localhost:{port}"]}))
        else:
            link.send(json.dumps({"type": "ERROR", "data": {"info": "no SUCCESS"}}, sort_keys=True))
serve(answer, "127.0.0.1", port).serve_forever()
"""


def test_the_order_of_an_answers_members_means_nothing(new_cluster):
    cluster = new_cluster(f"worker: {{command: [{sys.executable}, ../node.py]}}\n")
    (cluster.directory / "node.py").write_text(SORTING_NODE)
    cluster.do("up", 1)
    report = bench(cluster, "--seconds", 1, "--rate", 5)
    assert report["refused"] == report["sent"] > report["lost"] == 0
