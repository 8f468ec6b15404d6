"""Datagrams between nodes that share the machine's addresses, as the programs see them."""

from __future__ import annotations

import json
import os
import shlex
import socket
from pathlib import Path

import pytest

from control import Control
from eventually import eventually
from hosts import PROGRAM, Hosts, running

#: Code that sends b"hello" from the socket `s` to the address `to`.
CALLS = {
    "sendto": "s.sendto(b'hello', to)",
    "sendmsg": "s.sendmsg([b'he', b'', b'llo'], [], 0, to)",
    "sendmmsg": "sendmmsg(s, [(b'hello', to)])[0]",
    "send": "s.connect(to) or s.send(b'hello')",
    "write": "s.connect(to) or os.write(s.fileno(), b'hello')",
    "writev": "s.connect(to) or os.writev(s.fileno(), [b'hel', b'lo'])",
    "connected sendmsg": "s.connect(to) or s.sendmsg([b'hello'])",
    "write on a duplicate": "s.connect(to) or os.write(os.dup(s.fileno()), b'hello')",
}


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    with running(tmp_path_factory.mktemp("datagrams"), 3, worker={"command": PROGRAM}) as hosts:
        yield hosts


@pytest.fixture
def hosts(three):
    return three.reset()


def typed(kind, data=0):
    return json.dumps({"type": kind, "data": data})


@pytest.mark.parametrize("port", [None, 0], ids=["never bound", "bound"])
def test_every_call_has_its_true_source_and_meets_a_partition(hosts, port):
    one, two, _ = hosts

    def send_by_every_call():
        """Returns the ports of the sockets, each of which is closed at once."""
        ports = []
        for name, call in CALLS.items():
            length, source = one(f"s, to = udp(port={port}), {two.address}; r = {call}, s.getsockname()[1]; s.close(); r")
            assert length == 5, name
            ports.append(source)
        return ports

    for fault in ["heal", "link 1 2 --delay 20ms"]:
        hosts.do(fault)
        expected = [["hello", "127.0.0.1", source] for source in send_by_every_call()]
        assert two.take(len(CALLS)) == expected, fault
    hosts.do("partition 1 2,3")
    send_by_every_call()
    hosts.do("heal")
    assert two.rest_from(one) == []


@pytest.mark.parametrize("option", ["", "--silent"])
def test_a_partition_cuts_both_directions_and_no_other_link(hosts, option):
    one, two, three = hosts
    hosts.do(f"partition 1 2,3 {option}")
    one.send(two, "cut")
    two.send(one, "cut")
    one.send(one, "to itself")
    two.send(three, "inside")
    assert three.take() == [["inside", *two.address]]
    hosts.do("heal")
    assert (two.rest_from(one), one.rest_from(two)) == ([], ["to itself"])


def test_the_answer_to_a_socket_that_was_never_bound_meets_faults(hosts):
    one, two, _ = hosts
    one(f"client = udp(); client.sendto(b'question', {two.address})")
    [[_, *client]] = two.take()
    hosts.do("link 2 1 --one-way --loss 100%")
    two(f"inbox.sendto(b'lost', {tuple(client)})")
    one(f"client.sendto(b'again', {two.address})")
    assert two.texts() == ["again"]
    hosts.do("heal")
    assert one.rest_from(two, "client", tuple(client)) == []


def test_one_sendmmsg_reaches_a_node_and_an_outsider_but_not_across_the_cut(hosts):
    one, two, three = hosts
    with socket.socket(type=socket.SOCK_DGRAM) as outsider:
        outsider.bind(("127.0.0.1", 0))
        outsider.settimeout(10)
        hosts.do("partition 2")
        datagrams = [(b"a", two.address), (b"bb", outsider.getsockname()), (b"ccc", three.address)]
        assert one(f"sendmmsg(inbox, {datagrams})") == [1, 2, 3]
        assert outsider.recvfrom(9) == (b"bb", one.address)
        outsider.sendto(b"from outside", two.address)
    hosts.do("heal")
    assert (two.rest_from(one), three.rest_from(one)) == (["from outside"], ["ccc"])


@pytest.mark.parametrize(
    ("listening", "dialled"), [("::1", "::1"), ("::", "::1"), ("::", "::ffff:127.0.0.1"), ("127.0.0.2", "127.0.0.2")]
)
def test_datagrams_on_other_addresses_and_undeclared_ports(hosts, listening, dialled):
    one, two, _ = hosts
    if ":" in listening and one("error_of(lambda: udp('::1', 0).close())"):
        pytest.skip("this machine has no IPv6")
    address = (dialled, hosts.cluster.outsider_port())
    two(f"other = udp({listening!r}, {address[1]})")
    source = [dialled, one(f"s = udp({dialled!r}, 0); s.getsockname()[1]")]
    for fault in ["heal", "link 1 2 --delay 10ms"]:
        hosts.do(fault)
        one(f"s.sendto(b'hello', {address})")
        assert two("take(other)") == [["hello", *source]], fault
    hosts.do("partition 1")
    one(f"s.sendto(b'cut', {address})")
    hosts.do("heal")
    assert two.rest_from(one, "other", address) == []


@pytest.mark.parametrize("size", [4, 1_400])
@pytest.mark.parametrize("way", ["option", "control message"])
@pytest.mark.guards_data
def test_each_segment_is_a_datagram_of_its_own(hosts, way, size):
    one, two, _ = hosts
    udp_segment, segments = 103, ["a" * size, "b" * size, "c"]
    option = f"s.setsockopt(socket.SOL_UDP, {udp_segment}, {size})" if way == "option" else "pass"
    control = [] if way == "option" else [(17, udp_segment, size.to_bytes(2, "little"))]
    send = f"s = udp(); {option}; s.sendmsg([{''.join(segments).encode()}], {control}, 0, {two.address})"
    for fault, expected in {
        "heal": segments,
        "link 1 2 --duplicate 100%": sorted(segments * 2),
        "link 1 2 --delay 10ms": segments,
    }.items():
        hosts.do(fault)
        assert one(send) == 2 * size + 1
        hosts.do("heal")
        assert two.rest_from(one) == expected, fault


@pytest.mark.parametrize("fault", ["heal", "link 1 2 --delay 10ms"])
@pytest.mark.guards_data
def test_empty_largest_and_too_large_datagrams(hosts, fault):
    one, two, _ = hosts
    hosts.do(fault)
    sizes = [0, 65_507, 65_508, 1 << 20]
    results = one(f"[error_of(lambda: inbox.sendto(b'x' * size, {two.address})) for size in {sizes}]")
    assert results == [0, 65_507, "EMSGSIZE", "EMSGSIZE"]
    assert [len(text) for text in two.texts(2)] == [0, 65_507]


def test_a_bad_call_gets_the_error_of_the_kernel(hosts):
    one, two, _ = hosts
    assert one("error_of(lambda: udp().send(b'x'))") == "EDESTADDRREQ"
    assert one("error_of(lambda: udp().sendto(b'x', ('127.0.0.1', 0)))") == "EINVAL"
    code = "libc = ctypes.CDLL(None, use_errno=True); libc.send(s.fileno(), None, 9, 0), ctypes.get_errno()"
    assert one(f"s = udp(); s.connect({two.address}); {code}") == [-1, 14], "EFAULT"
    assert two.rest_from(one) == []


def test_a_socket_has_the_flags_that_were_asked_for(hosts):
    code = """
        libc = ctypes.CDLL(None)
        plain, flagged = (libc.socket(2, 2 | flags, 0) for flags in (0, os.O_NONBLOCK | os.O_CLOEXEC))
        [(os.get_blocking(each), os.get_inheritable(each)) for each in (plain, flagged, libc.dup(flagged))]
    """
    assert hosts.nodes[0](code) == [[True, True], [False, False], [False, True]]


def test_more_sockets_than_watched_descriptors_can_send(cluster):
    one, two = hosts = Hosts(cluster, 2)
    send = f"[each.sendto(b'hello', {two.address}) for each in many]"
    one(f"many = [udp() for _ in range(200)]; {send}")
    assert len({port for _, _, port in two.take(200)}) == 200
    hosts.do("partition 1 2")
    one(send)
    hosts.do("heal")
    assert two.rest_from(one) == []


def test_thousands_of_short_lived_sockets_do_not_displace_a_lasting_one(hosts):
    one, two, _ = hosts
    address = ("127.0.0.1", two("lasting = udp(port=0); lasting.getsockname()[1]"))
    hosts.do("partition 2")
    two(f"for _ in range(5_000): udp().sendto(b'cut', {one.address})")
    one(f"inbox.sendto(b'cut', {address})")
    hosts.do("heal")
    assert (one.rest_from(two), two.rest_from(one, "lasting", address)) == ([], [])


def test_a_connected_socket_learns_that_nobody_listens(hosts):
    one, two, _ = hosts
    port = hosts.cluster.outsider_port()
    two(f"udp(port={port}).close()")
    assert one(f"s = udp(); s.connect(('127.0.0.1', {port})); s.send(b'x'); error_of(lambda: s.recv(9))") == "ECONNREFUSED"


@pytest.mark.guards_data
def test_a_delay_holds_datagrams_back_and_keeps_their_order(hosts):
    one, two, three = hosts
    hosts.do("link 1 2 --delay 1m")
    one.send(two, *"abc")
    assert two.rest_from(three) == []
    hosts.do("heal")
    assert two.rest_from(one) == [*"abc"]


@pytest.mark.guards_data
def test_a_rate_holds_back_what_exceeds_it(hosts):
    one, two, three = hosts
    hosts.do("link 1 2 --rate 1KB/s")
    one.send(two, "small", "x" * 50_000)
    assert two.texts() == ["small"]
    assert two.rest_from(three) == []
    hosts.do("heal")
    assert two.texts() == ["x" * 50_000]


@pytest.mark.parametrize("option", ["", "--resend"])
def test_loss_loses_a_share_for_good(hosts, option):
    one, two, _ = hosts
    hosts.do(f"link 1 2 --loss 50% {option}")
    one.send(two, *(f"{number:03}" for number in range(200)))
    hosts.do("heal")
    arrived = two.rest_from(one)
    assert 60 < len(arrived) < 140 and arrived == sorted(set(arrived))


def test_the_first_datagrams_of_a_type_are_dropped(hosts):
    one, two, _ = hosts
    one.send(two, typed("HELLO"))
    hosts.do("link 1 2 --drop PING --first 2")
    one.send(two, typed("PING", 1), typed("ACK"), "PING", typed("PING", 2), typed("PING", 3))
    assert two.rest_from(one) == [typed("HELLO"), typed("ACK"), "PING", typed("PING", 3)]


@pytest.mark.guards_data
def test_duplicates_arrive_twice_from_the_true_source(hosts):
    one, two, _ = hosts
    hosts.do("link 1 2 --duplicate 100% --one-way")
    one.send(two, "a", "b")
    two.send(one, "back")
    assert two.take(4) == [[text, *one.address] for text in "aabb"]
    hosts.do("heal")
    assert (two.rest_from(one), one.rest_from(two)) == ([], ["back"])


@pytest.mark.guards_data
def test_a_reordered_datagram_follows_the_next_and_the_last_is_not_lost(hosts):
    one, two, _ = hosts
    hosts.do("link 1 2 --reorder 100%")
    one.send(two, *"abcde")
    assert two.texts(5) == [*"badce"]


@pytest.mark.guards_data
def test_a_trapped_datagram_is_overtaken_and_arrives_at_its_release(hosts):
    one, two, _ = hosts
    with Control(hosts.cluster.directory) as trap, Control(hosts.cluster.directory) as control:
        trap.request("POST", "/v1/traps/t?type=VOTE&nth=2&from=1")
        control.ask("GET", "/v1/status?sync=10")
        one.send(two, typed("VOTE", 1), typed("VOTE", 2), typed("VOTE", 3))
        held = json.load(trap.getresponse())
        assert held == {"from": "node-1", "to": "node-2", "type": "VOTE", "name": "VOTE"}
        assert two.rest_from(one) == [typed("VOTE", 1), typed("VOTE", 3)]
        assert control.ask("DELETE", "/v1/traps/t") == (200, {"released": True})
    assert two.take() == [[typed("VOTE", 2), *one.address]]


@pytest.mark.guards_data
def test_a_delayed_datagram_outlives_its_sender_and_does_not_keep_its_port(hosts):
    one, two, _ = hosts
    hosts.do("link 1 2 --delay 1m")
    one.send(two, "last words")
    hosts.do("stop 1")
    with socket.socket(type=socket.SOCK_DGRAM) as successor:
        successor.bind(("0.0.0.0", one.port))
    hosts.do("start 1")
    hosts.do("heal")
    assert two.take() == [["last words", *one.address]]


@pytest.mark.guards_data
def test_a_flood_fills_a_bounded_queue_and_the_rest_is_counted(hosts):
    one, two, three = hosts
    if two("inbox.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)") < 1 << 24:
        pytest.skip("the receiver may not have a buffer for the whole queue")
    hosts.do("link 1 2 --delay 1m")
    one(f"for _ in range(500): inbox.sendto(bytes(60_000), {two.address})")
    one.send(three, "another link")
    assert three.texts() == ["another link"]
    hosts.do("heal")
    one.send(two, "the end")
    arrived = two("len(texts_before(inbox, 'the end'))")
    assert 7 << 20 < arrived * 60_000 <= 8 << 20
    sentence = f"dropped {500 - arrived} datagrams from node-1 to node-2"
    eventually(lambda: sentence in hosts.do("status"), f"status says: {sentence}")
    assert sentence in json.dumps(hosts.cluster.status()["caveats"])


def test_a_program_with_only_udp_gets_ready_and_linked_without_settings(cluster):
    program = """
import os, socket
own = socket.socket(type=socket.SOCK_DGRAM)
own.bind(("127.0.0.1", int(os.environ["PORT"])))
for port in range(int(os.environ["BASE"]) + 1, int(os.environ["BASE"]) + 4):
    own.sendto(b"hello", ("127.0.0.1", port))
while True:
    text, sender = own.recvfrom(99)
    if text == b"hello":
        own.sendto(b"welcome", sender)
"""
    worker = {"command": [*PROGRAM[:2], "-c", program], "env": {"BASE": str(cluster.base_port)}}
    with (cluster.directory / "cluster.yaml").open("a") as config:
        config.write(f"template: none\nworker: {json.dumps(worker)}\n")
    cluster.do("up", 3)
    cluster.do("wait", "--formed", "--timeout", "10s")
    assert (cluster.status()["mesh"]["links"], cluster.restarts()) == (3, 0)
    cluster.do("partition", 1)
    eventually(lambda: cluster.status()["mesh"]["links"] == 1, "only the link inside the group is left")


def capabilities(pid):
    return next(line for line in Path(f"/proc/{pid}/status").read_text().splitlines() if line.startswith("CapPrm"))


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give the daemon more rights than the wire process")
@pytest.mark.parametrize("config", ["hosts: shared", "hosts: separate"])
@pytest.mark.guards_data
def test_the_daemon_reads_datagrams_for_a_wire_process_that_may_not(cluster, config):
    """Yama does this to the children of a node. Here the nodes have a capability that the wire process lacks."""
    worker = {"command": ["sh", "-c", f"{shlex.join(PROGRAM)}; exit"]}
    hosts = Hosts(cluster, 2, f"{config}\nmesh: {{links: none}}\n", worker, ["setpriv", "--bounding-set=-sys_ptrace"])
    wire = cluster.wire_process()
    hosts.kill_daemon()
    hosts.up()
    hosts.do("restart all")
    assert cluster.wire_process() == wire
    if capabilities(wire) == capabilities(cluster.pids()[0]):
        pytest.skip("root lacks CAP_SYS_PTRACE here")
    one, two = hosts
    for fault, copies in {"heal": 1, "link 1 2 --delay 10ms": 1, "link 1 2 --duplicate 100%": 2, "partition 1 2": 0}.items():
        hosts.do(fault)
        for name, call in CALLS.items():
            length, port = one(f"s, to = udp(), {two.address}; {call}, s.getsockname()[1]")
            assert (length, two.take(copies)) == (5, [["hello", one.host, port]] * copies), f"{fault}: {name}"
    hosts.do("heal")
    assert two.rest_from(one) == []
    one.send(two, "x" * 65_507, "")
    assert two.texts(2) == ["x" * 65_507, ""]
