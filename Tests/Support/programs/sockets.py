"""Makes many sequences of socket calls in two nodes, and writes down what each call returns.

    sockets.py NUMBER TRANSCRIPT HOST_1 HOST_2

node-1 runs the sequences when its first client sends `put`. It has node-2 make its calls through a pair of named pipes.
With TIMER in the environment, both nodes get a signal each millisecond.
"""

import ctypes
import errno
import itertools
import json
import os
import pickle
import random
import select
import signal
import socket as S
import struct
import sys

NUMBER, TRANSCRIPT, *HOSTS = sys.argv[1:]
SEPARATE = HOSTS[0] != "localhost"
V4, V6, TCP, UDP = S.AF_INET, S.AF_INET6, S.SOCK_STREAM, S.SOCK_DGRAM
IP, IPV6, SOCKET = S.IPPROTO_IP, S.IPPROTO_IPV6, S.SOL_SOCKET
# Python lacks these names.
IP_PKTINFO, IP_RECVTTL, IP_BIND_ADDRESS_NO_PORT, IP_LOCAL_PORT_RANGE = 8, 12, 24, 51
SO_ZEROCOPY, MSG_ZEROCOPY, UDP_SEGMENT = 60, 0x4000000, 103
TIMEOUT = 10
FIRST_EPHEMERAL = 32768
#: The broadcast address of the network that the test makes.
SUBNET = "198.51.100.255"
HOST_1, HOST_2 = HOSTS if SEPARATE else ["127.0.0.1"] * 2

# One call, in the node that has the socket

sockets = {}


class Socket(S.socket):
    def wait(self, events):
        poll = select.poll()
        poll.register(self, events)
        return bool(poll.poll(TIMEOUT * 1000))

    def accept_as(self, name):
        descriptor, address = self._accept()
        sockets[name] = Socket(fileno=descriptor)
        return address

    def write(self, data):
        return os.write(self.fileno(), data)

    def with_raw_address(self, function, address):
        if getattr(ctypes.CDLL(None, use_errno=True), function)(self.fileno(), address, len(address)) != 0:
            raise OSError(ctypes.get_errno(), function)


def perform(name, method, arguments):
    try:
        if method != "socket":
            return getattr(sockets[name], method)(*arguments)
        sockets[name] = Socket(*arguments)
        sockets[name].setsockopt(SOCKET, S.SO_RCVTIMEO, struct.pack("ll", TIMEOUT, 0))
    except OSError as error:
        return errno.errorcode.get(error.errno, str(error))


def call(node, *order):
    if node == 1:
        return perform(*order)
    pickle.dump(order, orders)
    orders.flush()
    return pickle.load(results)


# The transcript

lines, ends, chosen_ports, ports = [], [], {}, itertools.count(7100)


def shown(value):
    """Replaces what differs in each run: ports of the kernel's choice, and the addresses of separate hosts."""
    if isinstance(value, tuple) and value[1:] and isinstance(value[0], str) and isinstance(value[1], int):
        port = chosen_ports.setdefault(value[1], f"chosen-{len(chosen_ports)}") if value[1] >= FIRST_EPHEMERAL else value[1]
        return f"{value[0].replace(HOSTS[0], 'host-1').replace(HOSTS[1], 'host-2')} {port}"
    if isinstance(value, (tuple, list)):
        return f"({', '.join(map(shown, value))})"
    if isinstance(value, bytes) and SEPARATE:
        value = value.replace(S.inet_aton(HOST_1), b"host-1").replace(S.inet_aton(HOST_2), b"host-2")
    return f"{len(value)} bytes" if isinstance(value, bytes) and len(value) > 64 else repr(value)


class End:
    """A socket of either node, whose calls go into the transcript."""

    def __init__(self, node, *kind):
        self.node, self.name = node, f"{node}.{len(ends)}"
        if kind:
            self.socket(*kind)
        ends.append(self)

    def __getattr__(self, method):
        def logged(*arguments):
            result = call(self.node, self.name, method, arguments)
            lines.append(f"{self.name} {method}{shown(arguments)} = {shown(result)}")
            return result

        return logged

    def accept(self):
        accepted = End(self.node)
        self.accept_as(accepted.name)
        return accepted

    def show_addresses(self):
        self.getsockname()
        self.getpeername()

    def take(self):
        """Returns all datagrams that were sent here. A link keeps their order, so they are ahead of a later marker."""
        call(3 - self.node, "marker", "sendto", (b"", marker_address(self.node)))
        assert call(self.node, "marker", "recv", (1,)) == b""
        return list(itertools.takewhile(lambda got: isinstance(got, tuple), iter(self.take_one, None)))

    def take_one(self):
        return self.recvmsg(1 << 16, 256, S.MSG_DONTWAIT)


def marker_address(node):
    return [HOST_1, HOST_2][node - 1], 7090 + node


def family(host):
    return V6 if ":" in host else V4


def number(value):
    return struct.pack("i", value)


def bound(node, kind, host, *options):
    end, port = End(node, family(host), kind), next(ports)
    for option in options:
        end.setsockopt(*option, 1)
    end.bind((host, port))
    return end, port


def curious(end):
    """Asks for all that the kernel can tell about a datagram."""
    for option in IP_PKTINFO, IP_RECVTTL, S.IP_RECVTOS:
        end.setsockopt(IP, option, 1)
    for option in S.IPV6_RECVPKTINFO, S.IPV6_RECVHOPLIMIT, S.IPV6_RECVTCLASS:
        end.setsockopt(IPV6, option, 1)


def client_for(kind, dialled, source):
    client = End(1, family(dialled), kind)
    own = {"any": "::" if ":" in dialled else "0.0.0.0", "own": dialled.replace(HOST_2, HOST_1)}
    if source:
        client.bind((own[source[0]], next(ports) if source[1] else 0))
    return client


# The sequences

#: Where a server binds, and what its client dials.
WAYS = [("0.0.0.0", HOST_2), ("127.0.0.1", HOST_2), ("::", HOST_2), ("::", f"::ffff:{HOST_2}")]
WAYS += [] if SEPARATE else [("::", "::1"), ("::1", "::1"), ("0.0.0.0", "127.0.1.1"), ("127.0.0.2", "127.0.0.2"), ("0.0.0.0",) * 2]
#: What a client binds: an address, and whether it names the port.
SOURCES = [None, *itertools.product(["any", "own"], [False, True])]
SEQUENCES = []


def for_each(*choices):
    return lambda sequence: SEQUENCES.extend((sequence, arguments) for arguments in itertools.product(*choices))


# A sequence called `anywhere_…` also has to give the same results on separate hosts as without the wire. These come
# first, so that they have the same ports in all settings.


def sharing(option, host, port):
    end = End(2, family(host), UDP)
    end.setsockopt(SOCKET, option, 1)
    end.bind((host, port))
    return end


def greet(clients, servers, port):
    for index, client in enumerate(clients):
        client.sendto(b"from client %d" % index, (HOST_2, port))
    for server in servers:
        server.take()


@for_each(["0.0.0.0", "::"], [S.SO_REUSEADDR, S.SO_REUSEPORT], ["old", "new", "old, later"])
def anywhere_a_socket_for_each_client(host, option, connected):
    """A server connects a socket to each client, and keeps one for the next: as iperf3 does, or as with DTLS."""
    port = next(ports)
    listener = sharing(option, host, port)
    clients, servers = [bound(1, UDP, "0.0.0.0") for _ in range(3)], [listener]
    for client, client_port in clients[:2]:
        peer = ("::ffff:" * (host == "::") + HOST_1, client_port)
        if connected == "old":
            listener.connect(peer)
        servers.append(sharing(option, host, port))
        serving, listener = (servers[-1], listener) if connected == "new" else (listener, servers[-1])
        if connected != "old":
            serving.connect(peer)
        greet([client for client, _ in clients], servers, port)
        serving.send(b"welcome")
        client.take()
        serving.show_addresses()
    serving.close()
    servers.remove(serving)
    greet([client for client, _ in clients], servers, port)


@for_each([0, 1, 2])
def anywhere_a_shared_port_loses_a_socket(closed):
    port = next(ports)
    servers = [sharing(S.SO_REUSEADDR, "0.0.0.0", port) for _ in range(3)]
    client, _ = bound(1, UDP, "0.0.0.0")
    greet([client], servers, port)
    servers.pop(closed).close()
    greet([client], servers, port)


@for_each([S.SO_REUSEADDR, S.SO_REUSEPORT])
def anywhere_a_second_reload_is_rolled_back(option):
    port = next(ports)
    first, second = (sharing(option, "0.0.0.0", port) for _ in range(2))
    first.close()
    sharing(option, "0.0.0.0", port).close()
    greet([bound(1, UDP, "0.0.0.0")[0]], [second], port)


@for_each(["255.255.255.255", SUBNET, "239.1.2.3"], [None, ("any", False), ("any", True)], [True, False], [1, 0])
def anywhere_a_datagram_to_a_group(group, source, connects, may_broadcast):
    server, port = bound(2, UDP, "0.0.0.0")
    server.setsockopt(IP, S.IP_ADD_MEMBERSHIP, S.inet_aton("239.1.2.3") + bytes(4))
    client = client_for(UDP, group, source)
    client.setsockopt(SOCKET, S.SO_BROADCAST, may_broadcast)
    if connects:
        client.connect((group, port))
        client.getpeername()
        client.write(b"to all")
    else:
        client.sendto(b"to all", (group, port))
    server.take()


@for_each(WAYS, SOURCES, [True, False])
def connection(way, source, blocks):
    server, port = bound(2, TCP, way[0])
    server.listen()
    client = client_for(TCP, way[1], source)
    client.setblocking(blocks)
    client.connect((way[1], port))
    client.wait(select.POLLOUT)
    accepted = server.accept()
    client.setblocking(True)
    for end in server, client, accepted:
        end.show_addresses()
    for option in (SOCKET, S.SO_REUSEADDR), (SOCKET, S.SO_ERROR), (IP, IP_BIND_ADDRESS_NO_PORT), (IP, IP_LOCAL_PORT_RANGE):
        client.getsockopt(*option)
    client.send(b"question")
    client.shutdown(S.SHUT_WR)
    accepted.recv(99, S.MSG_WAITALL)
    accepted.send(b"answer")
    accepted.close()
    client.recv(99, S.MSG_WAITALL)


@for_each(WAYS, [True, False])
def connection_from_the_listening_port(way, is_named):
    server, port = bound(2, TCP, way[0])
    server.listen()
    own, client = End(1, family(way[1]), TCP), End(1, family(way[1]), TCP)
    for end in own, client:
        end.setsockopt(SOCKET, S.SO_REUSEPORT, 1)
    own.bind((way[1].replace(HOST_2, HOST_1), next(ports) if is_named else 0))
    own.listen()
    client.bind(own.getsockname())
    client.connect((way[1], port))
    server.accept().show_addresses()
    client.show_addresses()
    End(2, family(way[1]), TCP).connect(own.getsockname())
    own.accept()


@for_each(WAYS, [True, False])
def refused_connection(way, blocks):
    _, port = bound(2, TCP, way[0])
    for closed in port, next(ports):
        client = client_for(TCP, way[1], None)
        client.setblocking(blocks)
        client.connect((way[1], closed))
        client.wait(select.POLLOUT)
        client.getsockopt(SOCKET, S.SO_ERROR)
        client.getpeername()


@for_each(["dialler", "accepter"])
def reset(closer):
    server, port = bound(2, TCP, "0.0.0.0")
    server.listen()
    client = End(1, V4, TCP)
    client.connect((HOST_2, port))
    client.connect((HOST_2, port))
    one, other = [client, server.accept()][:: 1 if closer == "dialler" else -1]
    other.send(b"unread")
    one.wait(select.POLLIN)
    one.close()
    other.recv(99)
    other.send(b"late")


@for_each(WAYS, SOURCES, [True, False])
def datagram_and_answer(way, source, connects):
    server, port = bound(2, UDP, way[0])
    client = client_for(UDP, way[1], source)
    curious(server)
    curious(client)
    if connects:
        client.connect((way[1], port))
        client.write(b"question")
    else:
        client.sendto(b"question", (way[1], port))
    for _, control, _, sender in server.take():
        server.sendto(b"from the usual address", sender)
        asked = [message for message in control if message[:2] in [(IP, IP_PKTINFO), (IPV6, S.IPV6_PKTINFO)]]
        server.sendmsg([b"from the address", b" that was asked"], asked[:1], 0, sender)
    client.take()
    for end in server, client:
        end.show_addresses()


@for_each(WAYS, range(4))
def random_datagrams(way, seed):
    chance = random.Random(WAYS.index(way) * 100 + seed)
    server, port = bound(2, UDP, way[0])
    curious(server)
    client, to = client_for(UDP, way[1], chance.choice(SOURCES)), (way[1], port)
    options = [(IP, S.IP_TTL), (IP, S.IP_TOS), (IPV6, S.IPV6_UNICAST_HOPS), (IPV6, S.IPV6_TCLASS)]
    messages = [(IP, S.IP_TTL), (IP, S.IP_TOS), (IPV6, S.IPV6_HOPLIMIT), (IPV6, S.IPV6_TCLASS)]
    steps = [
        lambda: client.setsockopt(*chance.choice(options), chance.randrange(1, 256)),
        lambda: client.sendmsg([b"marked"], [(*kind, number(chance.randrange(300))) for kind in chance.sample(messages, 2)], 0, to),
        lambda: client.sendmsg([b"in three segments"], [(S.IPPROTO_UDP, UDP_SEGMENT, struct.pack("H", 6))], 0, to),
        lambda: client.sendmsg([b"unknown control message"], [(IP, 999, b"")], 0, to),
        lambda: client.sendto(bytes(chance.choice([0, 1, 1500, 65507, 65508, 65528, 70000])), to),
        lambda: client.sendto(b"urgent", S.MSG_OOB, to),
        lambda: client.sendto(b"to port 0", (way[1], 0)),
        lambda: client.sendto(b"in two ", S.MSG_MORE, to) and client.sendto(b"calls", to),
        lambda: client.connect(to),
        lambda: client.send(b"to the peer"),
        lambda: client.show_addresses(),
    ]
    for step in chance.choices(steps, k=12):
        step()
        server.take()
    client.shutdown(S.SHUT_WR)
    client.sendto(b"after the end", to)
    server.take()


@for_each(WAYS)
def zero_copy(way):
    server, port = bound(2, UDP, way[0])
    client = client_for(UDP, way[1], ("any", True))
    client.setsockopt(SOCKET, SO_ZEROCOPY, 1)
    for _ in range(2):
        client.sendto(b"not copied", MSG_ZEROCOPY, (way[1], port))
        client.wait(select.POLLERR)
        client.recvmsg(0, 256, S.MSG_ERRQUEUE)
    server.take()


@for_each(WAYS, [None, ("any", True)], [True, False])
def datagram_to_a_closed_port(way, source, was_open):
    server, port = bound(2, UDP, way[0])
    server.close()
    client = client_for(UDP, way[1], source)
    client.connect((way[1], port if was_open else next(ports)))
    client.send(b"anybody?")
    client.recv(99)
    client.send(b"anybody?")
    client.wait(select.POLLERR)
    client.send(b"anybody?")


@for_each([True, False])
def both_ends_connected(is_early):
    one, port = bound(1, UDP, "0.0.0.0")
    if is_early:
        one.connect((HOST_2, port + 1))
    other, _ = bound(2, UDP, "0.0.0.0")
    if not is_early:
        one.connect((HOST_2, port + 1))
    other.connect((HOST_1, port))
    for sender, receiver in (one, other), (other, one):
        sender.send(b"hello")
        receiver.take()
        receiver.show_addresses()


@for_each([S.SO_REUSEADDR, S.SO_REUSEPORT])
def broadcast_to_a_shared_port(option):
    probe, port = bound(1, UDP, "0.0.0.0")
    probe.close()
    sender, *receivers = everybody = [End(node, V4, UDP) for node in (1, 2, 2)]
    for end in everybody:
        end.setsockopt(SOCKET, option, 1)
        end.bind(("0.0.0.0", port))
        end.getsockname()
    sender.setsockopt(SOCKET, S.SO_BROADCAST, 1)
    sender.sendto(b"to all", ("127.255.255.255", port))
    for end in *receivers, sender:
        end.take()


@for_each([TCP, UDP])
def port_that_is_bound_again(kind):
    server, port = bound(2, kind, "0.0.0.0")
    server.listen()
    client, own = bound(1, kind, "0.0.0.0")
    client.connect((HOST_2, port))
    client.send(b"last words\n")
    client.setsockopt(SOCKET, S.SO_LINGER, struct.pack("ii", 1, 0))
    client.close()
    for end in End(1, V4, kind), End(1, V4, kind):
        end.setsockopt(SOCKET, S.SO_REUSEADDR, kind == UDP)
        end.bind(("127.0.0.1", own))


def ports_of_closed_connections():
    """Returns the local ports of the TCP sockets that no process has open any more, such as those in TIME_WAIT."""
    rows = []
    for table in "/proc/net/tcp", "/proc/net/tcp6":
        with open(table) as file:
            rows += [line.split() for line in file.readlines()[1:]]
    return {int(row[1].split(":")[1], 16) for row in rows if row[9] == "0"}


def connect_from_an_unused_port(port):
    """Returns a connected client with SO_REUSEPORT whose port no closed connection has.

    Linux gives one source port to several connections if their destinations differ. About once in 150 times, it picks the port
    of a connection that an earlier sequence has left in TIME_WAIT. Nobody can bind that port, with or without the wire.
    """
    first_line = len(lines)
    while True:
        blocked = ports_of_closed_connections()
        client = End(1, V4, TCP)
        client.setsockopt(SOCKET, S.SO_REUSEPORT, 1)
        client.connect((HOST_2, port))
        if call(1, client.name, "getsockname", ())[1] not in blocked:
            return client
        client.close()
        ends.remove(client)
        del lines[first_line:]


@for_each()
def listener_on_the_port_of_a_connection():
    server, port = bound(2, TCP, "0.0.0.0")
    server.listen()
    client, own = connect_from_an_unused_port(port), End(1, V4, TCP)
    own.setsockopt(SOCKET, S.SO_REUSEPORT, 1)
    own.bind(client.getsockname())
    own.listen()


@for_each()
def write_to_a_closed_connection():
    server, port = bound(2, TCP, "0.0.0.0")
    server.listen()
    client = End(1, V4, TCP)
    client.connect((HOST_2, port))
    client.close()
    accepted = server.accept()
    accepted.recv(9)
    accepted.send(b"late\n")
    accepted.wait(select.POLLERR)
    accepted.send(b"later\n")


PLACES = ["0.0.0.0", "127.0.0.1", "::", "::1"]
SHARING = [[], [(SOCKET, S.SO_REUSEADDR)], [(SOCKET, S.SO_REUSEPORT)], [(IPV6, S.IPV6_V6ONLY)]]


@for_each([TCP, UDP], PLACES, SHARING, PLACES, SHARING)
def two_sockets_on_one_port(kind, first_host, first_options, second_host, second_options):
    first, port = bound(2, kind, first_host, *first_options)
    first.listen()
    second = End(2, family(second_host), kind)
    for option in second_options:
        second.setsockopt(*option, 1)
    second.bind((second_host, port))
    second.getsockname()
    second.getsockopt(IPV6, S.IPV6_V6ONLY)


@for_each([TCP, UDP])
def wrong_calls(kind):
    server, port = bound(2, kind, "127.0.0.1")
    server.listen()
    address = struct.pack("H", V4) + struct.pack("!H4s8x", port, S.inet_aton(HOST_2))
    for function, wrong in itertools.product(["bind", "connect"], [b"", address[:8], b"\xff" * 16]):
        End(1, V4, kind).with_raw_address(function, wrong)
    End(1, V4, kind).bind(("192.0.2.1", next(ports)))
    End(1, V4, kind).connect(("192.0.2.1", port))
    End(1, V6, kind).connect(("::1", port))
    only, _ = bound(1, kind, "::", (IPV6, S.IPV6_V6ONLY))
    only.connect((f"::ffff:{HOST_2}", port))
    only.bind(("::", next(ports)))
    if not SEPARATE:
        server.setblocking(False)
        server._accept()


def run_sequences():
    for node in 1, 2:
        call(node, "marker", "socket", (V4, UDP))
        call(node, "marker", "bind", (marker_address(node),))
    transcript = {}
    for index, (sequence, arguments) in enumerate(SEQUENCES):
        sequence(*arguments)
        transcript[f"{sequence.__name__} {index}"] = lines[:]
        for end in ends:
            call(end.node, end.name, "close", ())
        for collection in lines, ends, chosen_ports:
            collection.clear()
    with open(TRANSCRIPT, "w") as file:
        json.dump(transcript, file)


if os.environ.get("TIMER"):
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
for pipe in "../orders", "../results":
    try:
        os.mkfifo(pipe)
    except FileExistsError:
        pass
# A pipe that is open for both reading and writing neither waits for the other node nor ends with it.
orders = open(os.open("../orders", os.O_RDWR), "wb" if NUMBER == "1" else "rb")
results = open(os.open("../results", os.O_RDWR), "rb" if NUMBER == "1" else "wb")
listener = S.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    if orders in select.select([listener] + [orders] * (NUMBER == "2"), [], [])[0]:
        pickle.dump(perform(*pickle.load(orders)), results)
        results.flush()
        continue
    with listener.accept()[0] as link:
        request = link.recv(99)
        if request.startswith(b"put") and NUMBER == "1" and not os.path.exists(TRANSCRIPT):
            run_sequences()
        if request:
            link.sendall(b"ok\n")
