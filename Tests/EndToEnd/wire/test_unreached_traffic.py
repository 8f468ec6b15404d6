"""What the wire learns without being told, what it says of traffic that it cannot reach, and of ports that cannot be had."""

from __future__ import annotations

import json
import socket
import subprocess
import sys

import pytest

from cluster import SUPPORT
from eventually import eventually
from hosts import LINKLESS, PROGRAM, Hosts, only_loopback, running


@pytest.fixture(scope="module", autouse=True)
def network():
    with only_loopback():
        yield


@pytest.fixture(scope="module")
def three(network, tmp_path_factory):
    with running(tmp_path_factory.mktemp("undeclared"), 3) as hosts:
        yield hosts


@pytest.fixture
def hosts(three):
    return three.reset()


def listens(hosts, number):
    return {(entry["protocol"], entry["host"], entry["port"]) for entry in hosts.cluster.node(number)["listens"]}


@pytest.mark.parametrize(
    ("listening", "dialled", "port"),
    [
        ("127.0.0.1", "127.0.0.1", 7300),
        ("127.0.0.2", "127.0.0.2", 7301),
        ("0.0.0.0", "127.0.0.9", 7302),
        ("0.0.0.0", "0.0.0.0", 7303),
        ("::1", "::1", 7304),
        ("127.0.0.1", "127.0.0.1", 0),
    ],
)
def test_a_partition_cuts_a_port_that_nobody_has_declared(hosts, listening, dialled, port):
    one, two, three = hosts
    port = two(f"serve({listening!r}, {port})")
    assert one.ask(dialled, port).startswith("node-2 ")
    assert "warning" not in hosts.do("partition 1")
    assert one.ask(dialled, port) == "ECONNREFUSED"
    assert three.ask(dialled, port).startswith("node-2 ")


def test_one_port_on_two_addresses_belongs_to_two_nodes(hosts):
    one, two, three = hosts
    two("serve('127.0.0.2', 7310)")
    three("serve('127.0.0.3', 7310)")
    hosts.do("partition 3")
    said = one("socket.create_connection(('127.0.0.2', 7310), TIMEOUT, ('127.0.0.7', 0)).recv(99).decode()")
    assert (said, one.ask("127.0.0.3", 7310)) == ("node-2 127.0.0.7\n", "ECONNREFUSED")


def test_a_port_passes_from_node_to_node(hosts):
    one, two, three = hosts
    address = ("127.0.0.1", 7320)
    hosts.do("partition 2")
    two(f"socket.create_server({address}).close(); udp(*{address}).close()")
    three(f"held = socket.create_server({address}), udp(*{address})")
    dial = f"inbox.sendto(b'hello', {address}); error_of(lambda: socket.create_connection({address}).close())"
    assert one(dial) is None
    assert three("take(held[1])[0][0]") == "hello"


def test_the_sockets_of_a_child_are_the_nodes(hosts):
    one, two, _ = hosts
    child = "import socket as s; t = s.create_server(('', 7330)); u = s.socket(type=2); u.bind(('', 7330)); print(flush=True)"
    child += f"; u.sendto(u.recv(99), {one.address})"
    two(f"import subprocess; child = subprocess.Popen([sys.executable, '-Sc', {child!r}], stdout=-1); child.stdout.readline()")
    assert {("tcp", "0.0.0.0", 7330), ("udp", "0.0.0.0", 7330)} <= listens(hosts, 2)
    hosts.do("partition 2")
    assert one.ask("127.0.0.1", 7330) == "ECONNREFUSED"
    one("inbox.sendto(b'cut', ('127.0.0.1', 7330))")
    hosts.do("heal")
    one("inbox.sendto(b'healed', ('127.0.0.1', 7330))")
    assert one.take() == [["healed", "127.0.0.1", 7330]]


def test_status_shows_the_sockets_that_listen_now(hosts):
    one, two, _ = hosts
    before = listens(hosts, 1)
    one(f"held = socket.create_server(('127.0.0.2', 7340)), udp('::1', 7341), udp(); held[2].sendto(b'x', {two.address})")
    assert listens(hosts, 1) - before == {("tcp", "127.0.0.2", 7340), ("udp", "[::1]", 7341)}
    table = hosts.do("status")
    assert "LISTENS" in table and "127.0.0.2:7340" in table
    one("[each.close() for each in held]")
    eventually(lambda: listens(hosts, 1) == before, "the closed sockets are gone")


def test_status_shows_a_partition_of_programs_without_links(hosts):
    assert "1,2 | 3" not in hosts.do("status")
    hosts.do("partition 1,2 3")
    assert "1,2 | 3" in hosts.do("status")


#: By kind: the code of node-2, then that of node-1, and words of the warning.
UNREACHED = {
    "Unix stream": (
        "s = socket.create_server('../door', family=socket.AF_UNIX)",
        "socket.socket(socket.AF_UNIX).connect('../node-2/../door')",
        "node-1 talks to node-2 over the Unix socket `door`",
    ),
    "abstract Unix datagram": (
        r"s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM); s.bind('\0door')",
        r"socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b'x', '\0door')",
        "node-1 talks to node-2 over the Unix socket `@door`",
    ),
    "broadcast": (
        "s = udp(port=7400)",
        "udp(options=[socket.SO_BROADCAST]).sendto(b'x', ('127.255.255.255', 7400))",
        "broadcasts to 127.255.255.255:7400",
    ),
    "multicast": ("s = udp(port=7401)", "udp().sendto(b'x', ('239.1.2.3', 7401))", "multicasts to 239.1.2.3:7401"),
    "dup2": (
        "s = udp(port=7402)",
        "s = udp(); s.connect(('127.0.0.1', 7402)); os.write(os.dup2(s.fileno(), 77), b'x')",
        "network faults may miss some UDP traffic of node-1",
    ),
    "shared port": (
        "s = udp(port=7403, options=[socket.SO_REUSEPORT])",
        "s = udp(port=7403, options=[socket.SO_REUSEPORT])",
        "several nodes listen on UDP port 7403",
    ),
}


@pytest.mark.parametrize("kind", UNREACHED)
def test_traffic_that_faults_do_not_reach_is_named(cluster, kind):
    hosts = Hosts(cluster, 2)
    one, two = hosts
    second, first, words = UNREACHED[kind]
    two(second)
    assert not cluster.status().get("unreached")
    one(first)
    eventually(lambda: words in json.dumps(cluster.status().get("unreached")), "status names the traffic")
    for verb in ["status", "partition 1 2", "link 1 2 --delay 10ms"]:
        assert words in hosts.do(verb), verb


def test_a_unix_socket_within_a_node_is_no_reason_for_a_warning(hosts):
    hosts.nodes[0]("s = socket.create_server('own', family=socket.AF_UNIX); socket.socket(socket.AF_UNIX).connect('own')")
    assert "Unix" not in hosts.do("partition 1") + hosts.do("status")


@pytest.mark.parametrize(
    ("config", "words"),
    [
        ("hosts: many", "separate"),
        ("worker: {port: 7000}", "hosts: separate"),
        ("worker: {ports: {client: 7000}}", "hosts: separate"),
        ("hosts: separate\nwire: off", "wire: off"),
        ("hosts: separate\nworker: {port: 0}", "worker.port"),
        ("hosts: separate\nworker: {port: 65536}", "worker.port"),
        ("hosts: separate\nworker: {ports: {client: 7000, admin: 7000}}", "has the same port twice"),
        ("hosts: separate\nworker: {port: 7000, ports: {client: 7000}}", "has the same port twice"),
        ("hosts: separate\nworker: {ports: {client: soon}}", "worker.ports"),
    ],
)
def test_a_wrong_configuration_is_refused_with_its_place(new_cluster, config, words):
    result = new_cluster(config).run("up")
    assert result.returncode == 4 and words in result.stderr and "cluster.yaml:" in result.stderr, result.stderr


def start_binding(cluster, config, kind, address, count=1):
    """Starts programs that bind an address before their own port. Returns what `up` and `status` say."""
    program = f"""
import os, socket, time
fixed = socket.socket(type=socket.{kind})
fixed.bind({address})
fixed.type == socket.SOCK_STREAM and fixed.listen()
socket.create_server(("", int(os.environ["PORT"]))).accept()
time.sleep(600)
"""
    worker = json.dumps({"command": [*PROGRAM[:2], "-c", program]})
    with (cluster.directory / "cluster.yaml").open("a") as file:
        file.write(f"template: none\nworker: {worker}\nrestart: {{policy: never}}\n{LINKLESS}{config}")
    up = cluster.run("up", count, "--timeout", "10s")
    assert up.returncode != 0
    return up.stderr, cluster.run("status").stdout


@pytest.mark.parametrize("kind", ["SOCK_STREAM", "SOCK_DGRAM"])
def test_a_node_whose_port_another_has_gets_the_advice_to_separate_them(cluster, kind):
    for text in start_binding(cluster, "", kind, ("0.0.0.0", 7500), count=2):
        assert "port 7500, because node-" in text and "hosts: separate" in text, text
    assert "Address already in use" in cluster.logs()


@pytest.mark.parametrize("config", ["hosts: shared", "hosts: separate"])
def test_an_address_that_the_machine_lacks_gets_the_kernels_error_and_a_sentence(cluster, config):
    for text in start_binding(cluster, config, "SOCK_STREAM", ("192.0.2.1", 7501)):
        assert "cannot listen on 192.0.2.1, which is not an address of this machine" in text, text
    assert "Cannot assign requested address" in cluster.logs()


def test_an_outsider_on_all_addresses_is_named_when_a_node_needs_its_port(new_cluster):
    with socket.create_server(("0.0.0.0", 7502)):
        declared = new_cluster("hosts: separate\nworker: {port: 7502}", name="declared").run("up")
        assert declared.returncode != 0 and "port 7502" in declared.stderr and "on all addresses" in declared.stderr
        cluster = new_cluster()
        for text in start_binding(cluster, "hosts: separate", "SOCK_STREAM", ("0.0.0.0", 7502)):
            assert "cannot listen on TCP port 7502, because pid" in text, text
        assert "Address already in use" in cluster.logs()


def test_a_partition_of_nodes_that_have_never_talked_says_so(tmp_path):
    with running(tmp_path, 2) as hosts:
        assert "no TCP or UDP between the nodes has been seen" in hosts.do("partition 1")


def test_a_32_bit_program_is_named(new_cluster, tmp_path):
    # Calls pause(2) as an i386 program does.
    source = 'void _start(void) { for (;;) __asm__ volatile("int $0x80" :: "a"(29)); }'
    built = subprocess.run(["cc", "-m32", "-nostdlib", "-static", "-xc", "-", "-o", tmp_path / "old"], input=source, text=True)
    if built.returncode != 0:
        pytest.skip("this machine has no 32-bit mode")
    cluster = new_cluster(f"{LINKLESS}\nworker: {{command: [{tmp_path}/old]}}\nhealth: {{check: none}}")
    cluster.do("up", 2)
    assert "node-1 runs a 32-bit program" in cluster.run("partition", 1).stderr


def test_separate_hosts_are_refused_where_the_wire_cannot_run(new_cluster):
    cluster = new_cluster("hosts: separate")
    command = [sys.executable, SUPPORT / "programs/refuse.py", "pidfd_getfd", *cluster.command("up")]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode != 0 and "needs the supervisor to intercept" in result.stderr and "SYS_PTRACE" in result.stderr, result.stderr
    assert not list(cluster.directory.glob("node-*"))
