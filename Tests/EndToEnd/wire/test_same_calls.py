"""A program's socket calls return the same without the wire, observed, delayed, under signals, in a copy and on separate hosts."""

import functools
import json
import socket
import subprocess
import sys
from itertools import zip_longest

import pytest

from cluster import SUPPORT, Cluster
from hosts import only_loopback

pytestmark = pytest.mark.guards_data

CONFIG = """
nodes: 2
template: none
mesh: {links: none}
health: {timeout: 5m}
lists: {hosts: {each: "{{host}}"}}
"""
HUNT = """
write: {line: "put {value}", yes: ok, timeout: 200s}
read: {command: [echo, v0]}
keep: ["true"]
settle: 100ms
"""
#: A network that leads nowhere. It gives the machine an address of its own, from which the kernel sends to groups.
MACHINE = "198.51.100.1"
NETWORK = f"""
link add one type veth peer name two
address add {MACHINE}/24 broadcast + dev one
link set one up
link set two up
route add 255.255.255.255 dev one
route replace 224.0.0.0/4 dev one
"""


def run_in_cluster(cluster, setting):
    cluster.do("up")
    if setting == "delayed":
        cluster.do("link", 1, 2, "--delay", "1ms")
    node = cluster.node(1)
    with socket.create_connection((node["host"], node["port"]), 200) as link:
        link.sendall(b"put\n")
        assert link.recv(9) == b"ok\n", cluster.logs()


def run_in_copy(cluster):
    (cluster.directory / "hunt.yaml").write_text(HUNT)
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text("nodes 2\n0ms write v1 at node-1 and wait\n")
    cluster.do("hunt", "again", "--times", 1, "--clusters", 1, timeout=200)


@pytest.fixture(scope="module")
def transcript(tmp_path_factory):
    @functools.cache
    def make(hosts, setting):
        folder = tmp_path_factory.mktemp(f"{hosts}-{setting}")
        file = folder / "transcript.json"
        command = [sys.executable, "-S", str(SUPPORT / "programs/sockets.py"), "{{number}}", str(file), "{{list.hosts}}"]
        command = ["env", "TIMER=1"] * (setting == "timer") + command
        config = f"{CONFIG}hosts: {hosts}\nworker: {{command: {json.dumps(command)}}}\n" + "wire: off\n" * (setting == "off")
        config += f"allow_outside: {folder}\n"
        with only_loopback():
            subprocess.run(["ip", "-batch", "-"], input=NETWORK.lstrip(), text=True, check=True)
            cluster = Cluster(folder / "mesh", config)
            try:
                run_in_copy(cluster) if setting == "copy" else run_in_cluster(cluster, setting)
            finally:
                cluster.close()
        return json.loads(file.read_text())

    return make


@pytest.mark.parametrize(
    ("hosts", "model", "setting"),
    [
        *[("shared", "off", setting) for setting in ["observed", "delayed", "timer", "copy"]],
        *[("separate", "observed", setting) for setting in ["delayed", "copy"]],
    ],
)
@pytest.mark.sampled
def test_every_call_returns_the_same(transcript, hosts, model, setting):
    expected, found = transcript(hosts, model), transcript(hosts, setting)
    assert len(found) == len(expected) > 500
    if setting == "copy" and hosts == "shared":
        # The broadcasts of a copy stay on the loopback, and most come from there.
        expected, found = (replaced(one, {MACHINE: "127.0.0.1"}) for one in (expected, found))
    assert_same(expected, found, model, setting)


def test_separate_hosts_differ_only_in_their_addresses(transcript):
    expected = {name: lines for name, lines in transcript("shared", "off").items() if name.startswith("anywhere_")}
    assert len(expected) > 40
    # Without the wire all addresses are a node's. On separate hosts the machine's are not, and so stay as differences.
    expected = replaced(expected, {MACHINE: "a node", "127.0.0.1": "a node"})
    found = replaced(transcript("separate", "observed"), {"host-1": "a node", "host-2": "a node"})
    assert_same(expected, found, "off", "separate")


def replaced(transcript, words):
    return json.loads(functools.reduce(lambda text, pair: text.replace(*pair), words.items(), json.dumps(transcript)))


def assert_same(expected, found, model, setting):
    differences = [
        next(f"{name}\n{model:>10}: {one}\n{setting:>10}: {other}" for one, other in zip_longest(lines, found[name]) if one != other)
        for name, lines in expected.items()
        if lines != found[name]
    ]
    if differences:
        pytest.fail(f"{len(differences)} sequences differ:\n" + "\n".join(differences[:20]), pytrace=False)
