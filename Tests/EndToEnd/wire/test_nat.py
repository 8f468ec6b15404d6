"""Private nodes and NATs, as the programs see them. The test's own sockets stand for servers outside the cluster."""

from __future__ import annotations

import itertools
import json
import socket

import pytest

from control import Control
from eventually import eventually
from hosts import LINKLESS, Hosts, Node, only_loopback, running
from processes import kill_and_wait

KINDS = ["full-cone", "restricted", "port-restricted", "symmetric"]
#: Gives a node TCP sockets that share a port, as hole punching needs them.
SHARING = """
import select
def tcp(port=0):
    made = socket.socket()
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    made.bind(('0.0.0.0', port))
    return made
def begin(port, address):
    made = tcp(port)
    made.setblocking(False)
    made.connect_ex(address)
    return made
def is_pending(dial):
    return not select.select([], [dial], [], 0)[1]
def linked(dial, listener):
    if listener and select.select([listener], [], [], 0)[0]:
        return listener.accept()[0]
    return dial if error_of(dial.getpeername) != 'ENOTCONN' else None
"""


def config(*kinds, network="{}"):
    """Returns a cluster in which node-1 is public, and the next nodes are behind these NATs."""
    overrides = {f"node-{number}": {"nat": kind} for number, kind in enumerate(kinds, 2)}
    return f"hosts: separate\n{LINKLESS}network: {network}\noverrides: {json.dumps(overrides)}\n"


@pytest.fixture(scope="module", autouse=True)
def network():
    with only_loopback():
        yield


@pytest.fixture(scope="module")
def world(network, tmp_path_factory):
    with running(tmp_path_factory.mktemp("nat"), 9, config(*KINDS, *KINDS)) as hosts:
        for node in hosts:
            node(SHARING)
        yield hosts


@pytest.fixture
def server():
    """Makes sockets outside the cluster. They avoid 127.0.0.1, where a node would find its own ports first."""
    made = []

    def make(kind=socket.SOCK_DGRAM, host="127.0.0.3", port=0):
        made.append(socket.socket(type=kind))
        made[-1].settimeout(10)
        made[-1].bind((host, port))
        if kind == socket.SOCK_STREAM:
            made[-1].listen()
        return made[-1]

    yield make
    for one in made:
        one.close()


def behind(world, kind, side=0):
    return world.nodes[1 + KINDS.index(kind) + 4 * side]


def gateway(node):
    return node.cluster.node(node.number)["gateway"]


def mapped(node, outside, name="own"):
    """Returns where a server sees the datagrams of a node's socket come from."""
    node(f"{name}.sendto(b'who am I', {outside.getsockname()})")
    return outside.recvfrom(99)[1]


def registered(node, rendezvous):
    """Lets a node dial a server from a new `port`, and returns the server's end and the address that it sees."""
    node(f"first = tcp(); port = first.getsockname()[1]; first.connect({rendezvous.getsockname()})")
    return rendezvous.accept()


def reasons(hosts, text):
    """Waits for the reports of a datagram, and returns why it was dropped."""
    return eventually(lambda: [each.get("reason") for each in hosts.messages() if each["text"] == text], f"{text} is reported")


def post(hosts, target):
    with Control(hosts.cluster.directory) as control:
        return control.ask("POST", f"/v1/{target}")


@pytest.mark.parametrize("kind", ["shared", "separate"])
def test_a_private_node_gets_only_what_it_has_asked_for(cluster, kind):
    hosts = Hosts(cluster, 2, f"hosts: {kind}\n{LINKLESS}")
    hosts.do("add --private")
    one, two = hosts
    private = Node(cluster, cluster.node(3))
    one(SHARING)
    for port in [private("serve('0.0.0.0', 0)"), private.port]:
        assert one(f"is_pending(begin(0, {private.host, port}))")
        with socket.create_connection((private.host, port), 10) as client:
            assert client.recv(6) == b"node-3"
    assert private.ask(*one.address) == f"node-1 {private.host}"
    one.send(private, "too early")
    assert reasons(hosts, "too early") == ["node-3 is private, and has not asked for it"]
    private.send(one, "question")
    assert one.take() == [["question", *private.address]]
    two.send(private, "stranger")
    one(f"udp().sendto(b'other port', {private.address})")
    one.send(private, "answer")
    assert private.take() == [["answer", *one.address]]
    assert "lost: node-3 is private" in hosts.do("messages")


def test_a_client_with_the_former_port_of_a_private_node_gets_its_answers(cluster, server):
    one, private = Hosts(cluster, 2, LINKLESS + "overrides: {node-2: {public: false}}\n")
    private(f"brief = socket.socket(type=socket.SOCK_DGRAM); brief.sendto(b'hello', {one.address}); brief.close()")
    [[_, host, port]] = one.take()
    client = server(host=host, port=port)
    one(f"udp().sendto(b'answer', {host, port})")
    assert client.recv(99) == b"answer"


def test_one_nat_leaves_descriptors_for_the_other_nodes(cluster):
    hosts = Hosts(cluster, 3, config("full-cone"), launcher=["prlimit", "--nofile=1024"])
    one, two, three = hosts
    two(f"for _ in range(1100): socket.socket(type=socket.SOCK_DGRAM).sendto(b'', {one.host, 9})")
    eventually(lambda: "all NATs together have 512" in json.dumps(hosts.synced_status()), "status names the limit")
    assert three.ask(*one.address).startswith("node-1")


def test_status_says_that_only_the_wire_enforces_privacy(cluster):
    hosts = Hosts(cluster, 2, f"wire: off\n{LINKLESS}overrides: {{node-2: {{public: false}}}}")
    assert "can still reach node-2" in " ".join(hosts.do("status").split())


@pytest.mark.parametrize(("kind", "skipped"), zip(KINDS, [0, 1, 2, 2]))
def test_a_server_outside_sees_the_mapping_and_meets_the_filter(world, server, kind, skipped):
    node = behind(world, kind)
    senders = other_address, _, asked = server(host="127.0.0.2"), server(), server()
    node("own = udp()")
    outer = mapped(node, asked)
    assert outer[0] == gateway(node) != node.host
    for sender in senders:
        sender.sendto(kind.encode(), outer)
    assert node(f"take(own, {3 - skipped})") == [[kind, *sender.getsockname()] for sender in senders[skipped:]]
    assert (mapped(node, other_address) == outer) == (kind != "symmetric")
    assert node(f"error_of(lambda: udp({outer[0]!r}, 0))") == "EADDRNOTAVAIL"
    if skipped:
        assert reasons(world, kind)[0] == f"{node.name}'s NAT expects nothing from this address"


@pytest.mark.parametrize("host", ["127.0.0.1", "0.0.0.0"])
def test_a_connected_socket_gets_the_answer(world, server, host):
    node, outside = behind(world, "symmetric"), server(host=host)
    address = ("127.0.0.1", outside.getsockname()[1])
    node(f"own = udp(); own.connect({address}); own.send(b'question')")
    source = outside.recvfrom(99)[1]
    outside.sendto(b"answer", source)
    assert (source[0], node("take(own)")) == (gateway(node), [["answer", *address]])


def test_without_raw_sockets_a_server_on_all_addresses_still_answers(cluster, server):
    _, node = hosts = Hosts(cluster, 2, config("symmetric"), launcher=["setpriv", "--bounding-set=-net_raw"])
    outside = server(host="0.0.0.0")
    address = ("127.0.0.1", outside.getsockname()[1])
    node(f"own = udp(); own.connect({address}); own.send(b'connected'); inbox.sendto(b'addressed', {address})")
    for _ in range(2):
        outside.sendto(*outside.recvfrom(99))
    assert node("own.recv(99).decode(), own.getpeername()") == ["connected", list(address)]
    assert node.texts() == ["addressed"]
    assert "make that server bind 127.0.0.1" in json.dumps(hosts.synced_status())


def test_clients_reach_the_inner_address_and_nodes_do_not(world, server):
    public, node, client = world.nodes[0], behind(world, "full-cone"), server()
    node.send(public, "hello")
    assert public.take()[0][1] == gateway(node)
    public.send(node, "inner")
    assert reasons(world, "inner") == ["node-2 is behind a NAT, and this is its inner address"]
    assert public(f"is_pending(begin(0, {node.address}))")
    assert node.ask(*public.address) == f"node-1 {gateway(node)}"
    client.connect(node.address)
    client.send(b"echo")
    node("inbox.sendto(*inbox.recvfrom(99))")
    assert client.recv(99) == b"echo"


def test_a_server_may_take_the_port_of_a_closed_socket(world, server):
    node = behind(world, "restricted")
    port = node("own = udp(port=0); port = own.getsockname()[1]; own = udp(); port")
    assert mapped(node, server(host="127.0.0.1", port=port))[0] == gateway(node)


def test_a_nat_hairpins(world, server):
    node = behind(world, "full-cone")
    node("own, second = udp(), udp()")
    outer, other = mapped(node, server()), mapped(node, server(), "second")
    assert node(f"second.sendto(b'round', {outer}); take(own)") == [["round", *other]]
    connection, outer = registered(node, server(socket.SOCK_STREAM))
    with connection:
        node(f"listener = tcp(port); listener.listen(); dial = begin(0, {outer})")
        assert node("listener.accept()[1][0]") == outer[0]


@pytest.mark.parametrize("kind", ["restricted", "port-restricted"])
def test_a_hairpin_has_to_be_punched_like_any_hole(world, server, kind):
    node = behind(world, kind)
    node("own, second = udp(), udp()")
    outer, other = mapped(node, server()), mapped(node, server(), "second")
    assert node(f"second.sendto(b'dropped', {outer}); own.sendto(b'back', {other}); take(second)") == [["back", *outer]]
    assert node(f"second.sendto(b'round', {outer}); take(own)") == [["round", *other]]


def test_dials_that_cross_during_a_handshake_make_one_connection(world, server):
    nodes, rendezvous = [behind(world, "restricted"), behind(world, "full-cone")], server(socket.SOCK_STREAM)
    connections, outers = zip(*(registered(node, rendezvous) for node in nodes))
    with connections[0], connections[1]:
        for node in nodes:
            node("listener = tcp(port); listener.listen()")
        world.do("link all all --delay 1m")
        for node, outer in zip(nodes, reversed(outers)):
            node(f"dial = begin(port, {outer})")
        world.do("heal")
        assert [node("select.select([], [dial], [], TIMEOUT); bool(linked(dial, None))") for node in nodes] == [True, False]


def test_a_dropped_dial_is_shown_with_its_reason(world):
    public, hidden = world.nodes[:2]
    gateway = world.synced_status()["nodes"][1]["gateway"]
    for host, reason in [(hidden.host, "this is its inner address"), (gateway, "has no mapping at this port")]:
        public(f"begin(0, {(host, 9)}).close()")
        [message] = world.messages("--type", "SYN", "--grep", f"dial to {host}:9$")
        assert (message["from"], message["to"], message["lost"]) == ("node-1", "node-2", True) and reason in message["reason"]


def test_broadcasts_do_not_cross(world):
    nodes = world.nodes[:2]
    for node in nodes:
        node("own = udp('0.0.0.0', 7200, [socket.SO_BROADCAST])")
    for node in nodes:
        node("own.sendto(NAME.encode(), ('255.255.255.255', 7200))")
    world.synced_status()
    assert [node("waiting(own)") for node in nodes] == [["node-1"], ["node-2"]]


@pytest.mark.parametrize("listens", [False, True])
@pytest.mark.parametrize("kinds", itertools.product(KINDS, KINDS), ids="+".join)
def test_tcp_punches_holes_where_it_does_in_the_world(world, server, kinds, listens):
    nodes, rendezvous = [behind(world, kind, side) for side, kind in enumerate(kinds)], server(socket.SOCK_STREAM)
    connections, outers = zip(*(registered(node, rendezvous) for node in nodes))
    for node in nodes:
        node("listener = tcp(port); listener.listen()" if listens else "listener = None")
    for node, outer in zip(nodes, reversed(outers)):
        node(f"dial = begin(port, {outer})")
    # A symmetric NAT dials from a port that its peer cannot know. Only a listener behind a lenient filter takes that.
    lenient = {"full-cone", "restricted"} & set(kinds)
    if "symmetric" not in kinds or listens and lenient:
        for node in nodes:
            eventually(lambda: node("link = linked(dial, listener); bool(link)"), f"{node.name} is linked")
            node("link.settimeout(TIMEOUT); link.sendall(NAME.encode())")
        seen = [node("link.recv(9).decode(), link.getpeername()[0]") for node in reversed(nodes)]
        assert seen == [[node.name, outer[0]] for node, outer in zip(nodes, outers)]
    elif lenient:
        dialler = nodes[kinds.index("symmetric")]
        assert dialler("dial.settimeout(TIMEOUT); error_of(lambda: dial.recv(1))") == "ECONNREFUSED"
    else:
        assert all(node("is_pending(dial) and not linked(dial, listener)") for node in nodes)
    for connection in connections:
        connection.close()


def test_blocking_dials_meet(world, server):
    one, two = (behind(world, "port-restricted", side) for side in range(2))
    rendezvous = server(socket.SOCK_STREAM)
    (first, outer_one), (second, outer_two) = registered(one, rendezvous), registered(two, rendezvous)
    with first, second:
        one(f"dial = tcp(port); in_background(lambda: (dial.connect({outer_two}), dial.send(b'hi')))")
        assert two(f"dial = tcp(port); dial.connect({outer_one}); dial.recv(2).decode()") == "hi"
        assert (one("dial.getpeername()"), two("dial.getpeername()")) == (list(outer_two), list(outer_one))


def test_a_datagram_passes_a_hole_that_opens_while_it_is_on_its_way(world, server):
    public, node = world.nodes[0], behind(world, "port-restricted")
    node("own = udp()")
    outer = mapped(node, server())
    world.do(f"link 1 {node.number} --delay 50s")
    public(f"inbox.sendto(b'on its way', {outer})")
    node(f"own.sendto(b'hole', {public.address})")
    world.do("heal")
    assert (node("take(own)"), public.take()) == ([["on its way", *public.address]], [["hole", *outer]])
    assert reasons(world, "on its way") == [None]


def test_rebinding_ends_mappings_and_connections(world, server):
    public, node = world.nodes[0], behind(world, "full-cone")
    node("own = udp()")
    old = mapped(node, server())
    connection, _ = registered(node, server(socket.SOCK_STREAM))
    with connection:
        connection.sendall(b"hi")
        assert node("first.recv(2).decode()") == "hi"
        assert post(world, "nodes/2/rebind")[0] == 200
        assert node("error_of(lambda: first.recv(1))") == "ECONNRESET"
    public(f"inbox.sendto(b'stale', {old})")
    assert reasons(world, "stale") == ["node-2's NAT has no mapping at this port"]
    public(f"inbox.sendto(b'fresh', {mapped(node, server())})")
    assert node("take(own)[0][0]") == "fresh"
    code, answer = post(world, "nodes/1/rebind")
    assert code == 409 and "not behind a NAT" in answer["error"]["message"]


def test_a_mapping_expires_unless_it_has_a_connection(world, cluster, server):
    public, node = hosts = Hosts(cluster, 2, config("full-cone", network="{nat_timeout: 300ms}"))
    assert gateway(node) != gateway(world.nodes[1])
    node(SHARING)
    connection, kept = registered(node, server(socket.SOCK_STREAM))
    outer = mapped(node, server(), "inbox")
    with connection:
        eventually(lambda: public(f"inbox.sendto(b'knock', {outer})") and any(reasons(hosts, "knock")), "the mapping expires")
        node("listener = tcp(port); listener.listen()")
        public(f"socket.create_connection({kept}, TIMEOUT)")


def test_a_nat_outlasts_its_processes_and_follows_the_file(cluster, server):
    public, node = hosts = Hosts(cluster, 2, config("full-cone"))
    node(SHARING)
    connection, outer_tcp = registered(node, server(socket.SOCK_STREAM))
    outer = mapped(node, server(), "inbox")
    with connection:
        hosts.kill_daemon()
        assert mapped(node, server(), "inbox") == outer
        assert public.ask(*node.address) == "ECONNREFUSED"
        hosts.up()
        assert mapped(node, server(), "inbox") == outer
        node("listener = tcp(port); listener.listen()")
        public(f"socket.create_connection({outer_tcp}, TIMEOUT)")
        connection.sendall(b"hi")
        assert node("first.recv(2).decode()") == "hi"

    kill_and_wait(cluster.wire_process())
    hosts.synced_status()
    outer = mapped(node, server(), "inbox")
    assert outer[0] == gateway(node)

    assert post(hosts, "reset")[0] == 200
    public(f"inbox.sendto(b'last life', {outer})")
    assert reasons(hosts, "last life") == ["node-2's NAT has no mapping at this port"]

    hosts.kill_daemon()
    file = cluster.directory / "cluster.yaml"
    file.write_text(file.read_text().replace('"nat": "full-cone"', '"public": true'))
    hosts.up()
    public.send(node, "first", "second")
    assert node.texts(2) == ["first", "second"]
