"""Each way to end a connection, under each fault. The long variants demand the same of the kernel behind Benchmarks/router.py.

Times are lower bounds.
"""

import json
import os
import subprocess
import sys
import time
from types import SimpleNamespace

import pytest

from cluster import REPOSITORY
from eventually import eventually
from hosts import PROGRAM, Hosts, Node
from processes import kill_and_wait

DELAY = 0.3
#: The options of `link 1 2`, and the same fault for the router.
FAULTS = {
    "none": ("", {}),
    "delay": (f"--delay {DELAY}s", {"delays": [[0, DELAY], [DELAY, 0]]}),
    "rate": ("--rate 20KB/s", {"rate": 20_000}),
    "dead": ("--packet-loss 100%", {"delays": [[0, None], [None, 0]]}),
    "one-way": ("--packet-loss 100% --one-way", {"delays": [[0, None], [0, 0]]}),
}
#: How node-1 ends a connection, and what node-2 then reads.
CLOSES = {
    "close": ("link.close()", "EOF"),
    "shutdown": ("link.shutdown(socket.SHUT_WR)", "EOF"),
    "data": ("link.send(b'bye '); link.close()", "bye EOF"),
    "linger": ("link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0)); link.close()", "ECONNRESET"),
    "unread": ("link.close()", "ECONNRESET"),
    "kill": ("pass", "EOF"),
    "kill unread": ("pass", "ECONNRESET"),
}
#: Runs in both nodes. Each name has two connections: one that the node has dialled, and one that it has accepted.
PRELUDE = """
import time
links, results = {}, {}
listener = socket.create_server(('0.0.0.0', 0))

def watch(work, *names):
    def note(name, link):
        results[name].append([error_of(lambda: work(link)), time.monotonic()])
    for name in names:
        results[name] = []
        for link in links[name]: in_background(note, name, link)

def read(link):
    return b''.join(iter(lambda: link.recv(9999), b'')).decode() + 'EOF'

def write(link, size=1, pause=0.05):
    while True:
        link.sendall(b'x' * size)
        time.sleep(pause)

def keep_alive(link, probes=1):
    link.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in (socket.TCP_KEEPIDLE, 1), (socket.TCP_KEEPINTVL, 1), (socket.TCP_KEEPCNT, probes):
        link.setsockopt(socket.IPPROTO_TCP, option, value)

def limit(link, seconds=1):
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, seconds * 1000)

listener.getsockname()[1]
"""


class Pair:
    def __init__(self, nodes, impair):
        self.one, self.two = nodes
        self.impair = impair

    def connect(self, *names):
        ports = {node: node(PRELUDE) for node in (self.one, self.two)}
        for dialler, accepter in (self.one, self.two), (self.two, self.one):
            for name in names:
                dialler(f"links.setdefault({name!r}, []).append(socket.create_connection({accepter.host, ports[accepter]}))")
                accepter(f"links.setdefault({name!r}, []).append(listener.accept()[0])")


def on(node, name, code):
    node(f"for link in links[{name!r}]: {code}")


def assert_ends(node, name, outcome, not_before):
    eventually(lambda: len(node("results")[name]) == 2, f"the connections `{name}` end", within=60)
    for found, moment in node("results")[name]:
        assert found == outcome, name
        assert moment >= not_before, name


def in_cluster(cluster, launcher=()):
    hosts = Hosts(cluster, 2, launcher=launcher)
    return Pair(hosts, lambda fault: hosts.do("heal" if fault == "none" else f"link 1 2 {FAULTS[fault][0]}"))


@pytest.fixture
def wire(cluster):
    return in_cluster(cluster)


@pytest.fixture
def kernel(tmp_path):
    if os.geteuid() != 0 or not os.path.exists("/dev/net/tun"):
        pytest.skip("the router needs root and /dev/net/tun")
    sound = {"delays": [[0, 0], [0, 0]], "rate": 1e9, "loss": 0}
    folders = SimpleNamespace(folder=lambda number: tmp_path / f"node-{number}")
    nodes = [Node(folders, {"number": number, "name": f"node-{number}", "host": f"10.0.0.{number}", "port": 0}) for number in (1, 2)]
    for node in nodes:
        folders.folder(node.number).mkdir()
    host = ["sh", "-c", 'cd $NODE_ID && NAME=$NODE_ID HOST= PORT=0 exec "$@"', "-", *PROGRAM]
    command = [sys.executable, REPOSITORY / "Benchmarks/router.py", json.dumps(sound), *host]
    with subprocess.Popen(command, cwd=tmp_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as router:

        def impair(fault):
            print(json.dumps(sound | FAULTS[fault][1]), file=router.stdin, flush=True)
            assert router.stdout.readline()

        yield Pair(nodes, impair)


@pytest.fixture(params=["wire", pytest.param("kernel", marks=pytest.mark.long)])
def pair(request):
    return request.getfixturevalue(request.param)


@pytest.mark.parametrize("fault", FAULTS)
def test_the_end_is_a_packet(pair, fault):
    pair.connect(*CLOSES)
    for name in "unread", "kill unread":
        on(pair.two, name, "link.send(b'x')")
        on(pair.one, name, "link.recv(1, socket.MSG_PEEK)")
    pair.two("watch(read, *links)")
    pair.impair(fault)
    earliest = time.monotonic() + DELAY * (fault == "delay")
    for name, (code, _) in CLOSES.items():
        on(pair.one, name, code)
    kill_and_wait(pair.one("os.getpid()"))
    if fault in ("dead", "one-way"):
        time.sleep(DELAY)
        earliest = time.monotonic()
        pair.impair("none")
        # The kernel repeats a lost reset only in answer to a packet.
        for name in "linger", "unread", "kill unread":
            on(pair.two, name, "keep_alive(link, 100)")
    for name, (_, outcome) in CLOSES.items():
        assert_ends(pair.two, name, outcome, earliest)


@pytest.mark.parametrize("fault", ["delay", "dead", "one-way"])
def test_a_write_to_a_closed_socket_fails_after_a_round_trip(pair, fault):
    pair.connect("closed")
    on(pair.one, "closed", "link.close()")
    on(pair.two, "closed", "read(link)")
    pair.impair(fault)
    earliest = time.monotonic() + 2 * DELAY
    pair.two("watch(write, 'closed')")
    if fault != "delay":
        time.sleep(2 * DELAY)
        pair.impair("none")
    assert_ends(pair.two, "closed", "EPIPE", earliest)


def check_timeouts(pair, fault):
    ending = {
        "probes": "keep_alive(link)",
        "limited probes": "limit(link); keep_alive(link, 100)",
        "data": "limit(link); link.send(b'x')",
        "flood": "limit(link); link.send(bytes(1 << 20), socket.MSG_DONTWAIT)",
    }
    lasting = {"plain": "link.send(b'x')", "idle": "limit(link)", "data stops probes": "link.send(b'x'); keep_alive(link)"}
    pair.connect(*ending, *lasting)
    pair.impair(fault)
    earliest = time.monotonic() + 0.9
    for name, code in (lasting | ending).items():
        on(pair.one, name, code)
    pair.one("watch(read, *links)")
    for name in ending:
        assert_ends(pair.one, name, "ETIMEDOUT", earliest)
    pair.impair("none")
    for name in lasting:
        on(pair.two, name, "link.shutdown(socket.SHUT_WR)")
        assert_ends(pair.one, name, "EOF", earliest)
    on(pair.two, "plain", "assert link.recv(9) == b'x'")
    on(pair.two, "data", "keep_alive(link, 100)")
    on(pair.two, "data", "assert error_of(lambda: link.recv(9)) == 'ECONNRESET'")


@pytest.mark.parametrize("fault", ["dead", pytest.param("one-way", marks=pytest.mark.long)])
def test_a_dead_link_times_out_those_who_have_asked_for_it(pair, fault):
    check_timeouts(pair, fault)


@pytest.mark.long
def test_a_program_that_may_not_be_traced_times_out_too(cluster):
    pair = in_cluster(cluster, launcher=["setpriv", "--bounding-set=-all"] if os.geteuid() == 0 else [])
    impair = pair.impair

    def hide_and_impair(fault):
        pair.one("PR_SET_DUMPABLE = 4; ctypes.CDLL(None).prctl(PR_SET_DUMPABLE, 0)")
        impair(fault)

    pair.impair = hide_and_impair
    check_timeouts(pair, "dead")


def test_a_slow_link_spares_a_sender_whose_peer_reads(pair):
    pair.connect("upload")
    pair.impair("rate")
    on(pair.one, "upload", "limit(link, 3)")
    pair.one("links['upload'].pop(); watch(lambda link: write(link, 10_000, 0), 'upload')")
    assert pair.two("len(links['upload'][0].recv(90_000, socket.MSG_WAITALL))") == 90_000
    assert pair.one("results") == {"upload": []}
    pair.two("watch(read, 'upload')")
    pair.one("links['upload'][0].shutdown(socket.SHUT_WR)")
    pair.impair("none")
    option = "links['upload'][0].getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT)"
    eventually(lambda: pair.one(option) == 3_000, "the option has the program's value")


@pytest.mark.long
def test_a_slow_link_times_out_a_sender_whose_peer_does_not_read(pair):
    pair.connect("upload")
    pair.impair("rate")
    earliest = time.monotonic() + 3
    on(pair.one, "upload", "limit(link, 3)")
    pair.one("watch(lambda link: write(link, 10_000, 0), 'upload')")
    assert_ends(pair.one, "upload", "ETIMEDOUT", earliest)


def test_a_dead_link_keeps_no_connection_that_both_programs_have_closed(cluster, wire):
    def descriptors():
        return len(os.listdir(f"/proc/{cluster.wire_process()}/fd"))

    before = descriptors()
    wire.connect("left")
    wire.impair("dead")
    for node in wire.one, wire.two:
        on(node, "left", "link.send(b'x'); link.close()")
    eventually(lambda: descriptors() <= before, "the wire closes its sockets")


def test_a_power_cut_loses_what_a_dead_link_has_not_carried(cluster):
    with (cluster.directory / "cluster.yaml").open("a") as file:
        file.write("\npower_cuts: true\n")
    pair = in_cluster(cluster)
    pair.connect("lost")
    pair.impair("dead")
    on(pair.one, "lost", "link.send(b'x')")
    cluster.do("kill", 1, "--power", "--for", "1h")
    pair.impair("none")
    on(pair.two, "lost", "assert error_of(lambda: link.recv(9)) == 'ECONNRESET'")


def test_a_sender_that_gives_up_tells_nobody(pair):
    pair.connect("silent")
    pair.impair("one-way")
    pair.one("watch(read, 'silent')")
    on(pair.two, "silent", "limit(link); link.send(b'x')")
    pair.two("watch(read, 'silent')")
    assert_ends(pair.two, "silent", "ETIMEDOUT", 0)
    assert pair.one("results") == {"silent": []}


CLIENT = """
import errno, os, socket, subprocess, sys
host, port = os.environ["SUPERVISOR_NODES"].rsplit(":", 1)
link = socket.create_connection((host, int(port)))
for words in "link client 1 --packet-loss 100%", "kill 1 --for 1h":
    subprocess.run([sys.argv[1], *words.split()], check=True, stdout=sys.stderr)
link.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 500)
link.send(b"x")
try: print(link.recv(9))
except OSError as error: print(errno.errorcode[error.errno])
"""


def test_a_client_finds_a_node_that_died_behind_a_dead_link_by_its_own_timeout(cluster):
    server = [sys.executable, "-m", "http.server", "--bind", "127.0.0.1", "{{port}}"]
    with (cluster.directory / "cluster.yaml").open("a") as file:
        file.write(f"\nnodes: 1\ntemplate: none\nworker: {json.dumps({'command': server})}\n")
    assert cluster.do("run", "--client-faults", "--", sys.executable, "-c", CLIENT, cluster.command()[0]).strip() == "ETIMEDOUT"
