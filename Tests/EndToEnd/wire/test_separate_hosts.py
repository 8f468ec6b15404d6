"""`hosts: separate`: each node has an address and a name. All of it runs in a network that has only a loopback."""

from __future__ import annotations

import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from cluster import SUPERVISOR, Cluster
from eventually import eventually
from hosts import LINKLESS, PROGRAM, Hosts, only_loopback, running

SEPARATE = f"hosts: separate\n{LINKLESS}"
PORT = 7000
#: Prints what the server at a host and PORT says.
ASK = [*PROGRAM[:2], "-c", f"import socket, sys; print(socket.create_connection((sys.argv[1], {PORT})).recv(99).decode())"]


@pytest.fixture(scope="module", autouse=True)
def network():
    with only_loopback():
        yield


@pytest.fixture(scope="module")
def three(network, tmp_path_factory):
    with running(tmp_path_factory.mktemp("separate"), 3, SEPARATE, {"port": PORT}) as hosts:
        yield hosts


@pytest.fixture
def hosts(three):
    return three.reset()


def test_every_node_has_the_same_port_on_an_address_of_its_own(hosts):
    assert len({node.host for node in hosts}) == 3
    for node in hosts:
        assert node("HOST, PORT") == [node.host, PORT]
        for other in hosts:
            assert node.ask(*other.address) == f"{other.name} {node.host}"
            node.send(other, "hello")
            assert other.take() == [["hello", *node.address]]
        with socket.create_connection(node.address, 10) as outsider:
            assert outsider.recv(6).decode() == node.name
        listens = hosts.cluster.node(node.number)["listens"]
        assert all({"protocol": name, "host": node.host, "port": PORT} in listens for name in ["tcp", "udp"]), listens
        assert node.host in hosts.do("status")


@pytest.mark.parametrize(("address", "port"), [("127.0.0.1", 7010), ("::1", 7011), ("::", 7012), ("localhost", 7013)])
def test_an_undeclared_port_on_localhost_is_the_nodes_own_and_meets_faults(hosts, address, port):
    one, two, three = hosts
    for node in hosts:
        node(f"serve({address!r}, {port}); other = udp({address!r}, {port})")
    assert one.ask(two.host, port).replace("::ffff:", "") == f"node-2 {one.host}"
    assert two.ask("::1" if ":" in address else "127.0.0.1", port).startswith("node-2 ")
    hosts.do("partition 1")
    assert (one.ask(two.host, port), three.ask(two.host, port).split()[0]) == ("ECONNREFUSED", "node-2")
    one(f"inbox.sendto(b'cut', {(two.host, port)})")
    hosts.do("heal")
    assert two.rest_from(one, "other", (two.host, port)) == []


@pytest.mark.parametrize(("first", "second", "port"), [("0.0.0.0", "::", 7020), ("::1", "127.0.0.1", 7021)])
def test_a_node_may_bind_one_port_for_ipv4_and_for_ipv6(hosts, first, second, port):
    one, two, _ = hosts
    for node in hosts:
        node(f"serve({first!r}, {port}); serve({second!r}, {port})")
    assert one.ask(two.host, port).startswith("node-2 ")


@pytest.mark.parametrize(("addresses", "port"), [(["0.0.0.0"], 7022), (["0.0.0.0", "::"], 7023)], ids=["alone", "in a pair"])
def test_a_node_cannot_bind_an_address_twice(hosts, addresses, port):
    results = hosts.nodes[0](f"[error_of(lambda: serve(address, {port})) for address in {addresses * 2}]")
    assert results[len(addresses) :] == ["EADDRINUSE"] * len(addresses)


@pytest.mark.parametrize("fault", ["heal", "link 1 2 --delay 10ms"])
@pytest.mark.parametrize(
    "sender", ["udp()", "udp(port=0)", "udp('127.0.0.1', 0)", "udp(HOST, 0)", "udp('::')", "udp('::', 0)"]
)
@pytest.mark.parametrize("call", ["s.sendto(b'question', to)", "s.connect(to); s.send(b'question')"], ids=["sendto", "send"])
def test_a_client_socket_sends_from_its_node_and_gets_the_answer(hosts, fault, sender, call):
    one, two, _ = hosts
    hosts.do(fault)
    prefix = "::ffff:" if "::" in sender else ""
    port = one(f"s, to = {sender}, {(prefix + two.host, PORT)}; {call}; s.getsockname()[1]")
    assert two.take() == [["question", one.host, port]]
    two(f"inbox.sendto(b'answer', {(one.host, port)})")
    assert one("take(s)") == [["answer", prefix + two.host, PORT]]
    hosts.do("partition 1")
    two(f"inbox.sendto(b'cut', {(one.host, port)})")
    hosts.do("heal")
    two(f"inbox.sendto(b'healed', {(one.host, port)})")
    assert one("take(s)[0][0]") == "healed"


@pytest.mark.parametrize("source", ["0.0.0.0", "127.0.0.1"])
def test_a_connection_from_a_bound_socket_comes_from_its_node(hosts, source):
    one, two, _ = hosts
    said = one(f"socket.create_connection({two.address}, TIMEOUT, ({source!r}, 0)).recv(99).decode()")
    assert said == f"node-2 {one.host}\n"


def test_a_node_may_dial_from_the_port_on_which_it_listens(hosts):
    """libp2p does this."""
    one, two, _ = hosts
    code = f"""
        listener, s = socket.create_server(('0.0.0.0', 7025), reuse_port=True), socket.socket()
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        s.bind(('0.0.0.0', 7025))
        s.connect({two.address})
        s.recv(99).decode()
    """
    assert one(code) == f"node-2 {one.host}\n"
    assert two(f"socket.create_connection({(one.host, 7025)}).close()") is None


def test_the_route_to_a_peer_tells_a_node_its_own_address(hosts):
    one, two, _ = hosts
    assert one(f"s = udp(); s.connect({two.address}); s.getsockname()[0], s.getpeername()") == [one.host, [*two.address]]


@pytest.mark.parametrize("fault", ["heal", "link 1 2 --delay 10ms"])
def test_a_server_may_answer_from_the_address_that_was_asked(hosts, fault):
    """Servers of QUIC and DNS do this with IP_PKTINFO, which is option 8."""
    one, two, _ = hosts
    hosts.do(fault)
    port = two("s = udp(port=0); s.setsockopt(0, 8, 1); s.getsockname()[1]")
    one(f"s = udp(); s.connect({(two.host, port)}); s.send(b'question')")
    two("_, control, _, client = s.recvmsg(99, 99); s.sendmsg([b'answer'], control, 0, client)")
    assert one("take(s)") == [["answer", two.host, port]]


@pytest.mark.parametrize(("fault", "port"), [("heal", 7070), ("link 1 2 --delay 10ms", 7071)])
def test_two_connected_sockets_talk_although_one_was_connected_before_the_other_was_bound(hosts, fault, port):
    one, two, _ = hosts
    hosts.do(fault)
    one(f"s = udp(port={port}); s.connect({(two.host, port)})")
    two(f"s = udp('::', {port}); s.connect({('::ffff:' + one.host, port)}); s.send(b'question')")
    assert one("s.send(b'answer'); take(s)") == [["question", two.host, port]]
    assert two("take(s)[0][0]") == "answer"


@pytest.mark.parametrize(("fault", "port"), [("heal", 7072), ("link 1 2 --delay 10ms", 7073)])
def test_sockets_of_one_node_that_share_a_port_all_send_from_it(hosts, fault, port):
    one, two, _ = hosts
    hosts.do(fault)
    one(f"both = [udp(port={port}, options=[socket.SO_REUSEPORT]) for _ in range(2)]")
    one(f"[each.sendto(b'hello', {two.address}) for each in both]")
    assert two.take(2) == [["hello", one.host, port]] * 2


@pytest.fixture
def few_ports(hosts):
    """Makes the kernel choose among so few ports that it often chooses the same one."""
    setting = Path("/proc/sys/net/ipv4/ip_local_port_range")
    usual = setting.read_text()
    setting.write_text("50000 50039")
    yield
    setting.write_text(usual)


def test_the_newest_socket_on_a_shared_port_gets_a_datagram_after_many_have_closed(hosts, few_ports):
    one, two, _ = hosts
    for port in range(7200, 7240):
        two(f"sharers = [udp(port={port}, options=[socket.SO_REUSEADDR]) for _ in range(3)]")
        one(f"inbox.sendto(b'hello', {(two.host, port)})")
        assert two.rest_from(one) == []
        assert two("[waiting(each) for each in sharers]") == [[], [], ["hello"]]
        two("[each.close() for each in sharers]")


@pytest.mark.parametrize(("option", "first"), [("SO_REUSEADDR", 7240), ("SO_REUSEPORT", 7270)])
def test_a_socket_on_a_shared_port_gets_no_datagram_for_another_port(hosts, few_ports, option, first):
    if option == "SO_REUSEPORT" and [int(part) for part in os.uname().release.split(".")[:2]] < [6, 3]:
        pytest.skip("a socket can name its range of ports only since Linux 6.3")
    one, two, _ = hosts
    ports = range(first, first + 25)
    two(f"pairs = [[udp(port=port, options=[socket.{option}]) for _ in range(2)] for port in {ports}]")
    two("[old.close() for old, _ in pairs]")
    two(f"for _ in range(20): udp({two.host!r}, 0, [socket.{option}]).close()")
    one(f"for port in {ports}: inbox.sendto(b'%d' % port, ({two.host!r}, port))")
    assert two.rest_from(one) == []
    received = two("[waiting(new) for _, new in pairs]")
    two("[new.close() for _, new in pairs]")
    assert received == [[str(port)] for port in ports]


def test_a_socket_on_a_group_gets_its_multicasts_beside_one_on_all_addresses(hosts):
    """Responders of mDNS and SSDP share their port like this."""
    one, two, _ = hosts
    for name, address in {"first": "239.1.2.3", "second": "0.0.0.0"}.items():
        two(f"{name} = udp({address!r}, 7074, [socket.SO_REUSEADDR])")
    two("first.setsockopt(0, socket.IP_ADD_MEMBERSHIP, socket.inet_aton('239.1.2.3') + bytes(4))")
    one("inbox.sendto(b'to the group', ('239.1.2.3', 7074))")
    assert two("take(first), take(second)") == [[["to the group", *one.address]]] * 2
    one(f"inbox.sendto(b'to the node', {(two.host, 7074)})")
    assert two("take(second)[0][0]") == "to the node"


def test_a_node_may_bind_its_name_and_many_threads_may_look_names_up(hosts):
    one, two, _ = hosts
    two("serve(NAME, 7075)")
    code = """
        said = []
        threads = [in_background(lambda: said.extend(ask('node-2', 7075) for _ in range(10))) for _ in range(8)]
        [thread.join() for thread in threads]
        said
    """
    assert one(code) == [f"node-2 {one.host}"] * 80


def test_a_stopped_node_keeps_its_name_and_its_address(hosts):
    one, _, three = hosts
    hosts.do("stop 3")
    assert one.ask("node-3", PORT) == "ECONNREFUSED"
    hosts.do("start 3")
    assert (one.ask("node-3", PORT), three("HOST")) == (f"node-3 {one.host}", three.host)


def test_a_listener_on_a_port_that_the_kernel_chose_meets_faults(hosts):
    one, two, _ = hosts
    for address in ["0.0.0.0", two.host]:
        port = two(f"serve({address!r}, 0)")
        hosts.do("heal")
        assert one.ask(two.host, port) == f"node-2 {one.host}", address
        hosts.do("partition 1")
        assert one.ask(two.host, port) == "ECONNREFUSED", address


def test_localhost_is_the_node_itself_and_otherwise_the_machine(hosts):
    one, two, _ = hosts
    two("serve('0.0.0.0', 7030)")
    assert two.ask("localhost", PORT) == "node-2 127.0.0.1"
    assert one.ask("localhost", 7030) == "ECONNREFUSED", "only node-2 has this port"
    two(f"udp().sendto(b'to itself', ('127.0.0.1', {PORT}))")
    assert two.texts() == ["to itself"]
    with socket.create_server(("127.0.0.1", 7031)) as service, socket.socket(type=socket.SOCK_DGRAM) as metrics:
        metrics.bind(("127.0.0.1", 7031))
        metrics.settimeout(10)
        service.settimeout(10)
        hosts.do("partition 1")
        one("socket.create_connection(('localhost', 7031)).send(b'query'); inbox.sendto(b'count', ('127.0.0.1', 7031))")
        with service.accept()[0] as connection:
            assert connection.recv(9) == b"query"
        text, sender = metrics.recvfrom(9)
        metrics.sendto(b"counted", sender)
        assert (text, one.texts()) == (b"count", ["counted"])


def test_nodes_find_each_other_by_name_and_names_by_address(hosts):
    one, two, _ = hosts
    hosts.do("partition 3")
    for node in hosts:
        assert one(f"socket.gethostbyname({node.name!r})") == node.host
        assert one(f"[entry[4][0] for entry in socket.getaddrinfo({node.name.upper()!r}, 1, type=1)]") == [node.host]
        assert one(f"socket.gethostbyaddr({node.host!r})[0]") == node.name
    assert one.ask("node-2", PORT) == f"node-2 {one.host}"
    assert one.ask("node-3", PORT) == "ECONNREFUSED"
    for name in ["node-0", "node-02", "node-99999", "node-2x", "node-2.invalid"]:
        assert one(f"error_of(lambda: socket.gethostbyname({name!r}))") == "gaierror", name
    with pytest.raises(socket.gaierror):
        socket.gethostbyname("node-2")


def test_broken_questions_do_not_stop_the_answers(hosts):
    one, two, _ = hosts
    question = b"\1\2\1\0\0\1\0\0\0\0\0\0\6node-2\0\0\1\0\1"
    broken = [question[:length] for length in range(len(question))] + [question[:12] + b"\xc0\x0c\0\1\0\1", b"\xff" * 60_000]
    wire = hosts.cluster.wire_process()
    one(f"s = udp(); [error_of(lambda: s.sendto(text, ('127.0.0.1', 53))) for text in {broken}]")
    assert one("socket.gethostbyname('node-2')") == two.host
    assert hosts.cluster.wire_process() == wire


def test_exec_sees_what_its_node_sees_and_meets_no_fault(hosts):
    hosts.do("partition 2")
    assert hosts.cluster.do("exec", 2, *ASK, "localhost").split() == ["node-2", "127.0.0.1"]
    assert hosts.cluster.do("exec", 2, *ASK, "node-3").split() == ["node-3", hosts.nodes[1].host]
    assert hosts.cluster.run("exec", 2, "sh", "-c", "exit 7").returncode == 7


def test_hooks_and_readiness_checks_see_what_their_node_sees(cluster):
    def noting(file, host):
        return json.dumps(["sh", "-c", f'"$@" {host} > {file}', "sh", *ASK])

    config = f"{SEPARATE}health: {{ready: {noting('checked', 'localhost')}}}\nhooks: {{added: {noting('hooked', '$NAME')}}}\n"
    Hosts(cluster, 1, config, {"port": PORT}).do("add")
    for number, name, source in [(1, "checked", "127.0.0.1"), (2, "checked", "127.0.0.1"), (2, "hooked", cluster.node(2)["host"])]:
        file, expected = cluster.folder(number) / name, [f"node-{number}", source]
        eventually(lambda: file.exists() and file.read_text().split() == expected, f"{file} names its node")


@pytest.mark.parametrize(("group", "port"), [("255.255.255.255", 7040), ("127.255.255.255", 7041), ("239.1.2.3", 7042)])
def test_broadcasts_and_multicasts_reach_every_node_on_this_side_of_a_cut(hosts, group, port):
    one, two, three = hosts
    for node in hosts:
        node(f"group = udp('0.0.0.0', {port}, [socket.SO_REUSEADDR, socket.SO_BROADCAST])")
        if group.startswith("239"):
            node(f"group.setsockopt(0, socket.IP_ADD_MEMBERSHIP, socket.inet_aton({group!r}) + bytes(4))")
    one(f"group.sendto(b'to all', {(group, port)})")
    for node in hosts:
        assert node("take(group)") == [["to all", one.host, port]]
    hosts.do("partition 3")
    one(f"group.sendto(b'to some', {(group, port)})")
    hosts.do("heal")
    assert [node.rest_from(one, "group", (node.host, port)) for node in (two, three)] == [["to some"], []]


def test_a_broadcast_without_its_option_is_refused(hosts):
    one, two, _ = hosts
    assert one(f"error_of(lambda: udp().sendto(b'x', ('127.255.255.255', {PORT})))") == "EACCES"
    assert two.rest_from(one) == []


def test_a_new_node_gets_an_address_and_a_name_and_two_clusters_stay_apart(hosts, cluster):
    beside = Hosts(cluster, 1, SEPARATE, {"port": PORT, "ports": {"admin": 7050}})
    beside.count = 2
    beside.up()
    assert not {node.host for node in hosts} & {node.host for node in beside}
    hosts.do("partition 1")
    one, two = beside
    assert one("socket.gethostbyname('node-2'), os.environ['PORT_ADMIN']") == [two.host, "7050"]
    assert one.ask("node-2", PORT) == f"node-2 {one.host}"
    assert hosts.nodes[0].ask("node-2", PORT) == "ECONNREFUSED"
    one(f"udp(options=[socket.SO_BROADCAST]).sendto(b'to all', ('255.255.255.255', {PORT}))")
    assert two.texts() == ["to all"]
    assert hosts.nodes[1].rest_from(hosts.nodes[2]) == []


def test_built_in_nodes_form_a_mesh_on_one_port(new_cluster):
    cluster = new_cluster("hosts: separate\nworker: {port: 7060}\n")
    cluster.do("up", 3)
    assert {(node["port"], node["host"] == "localhost") for node in cluster.status()["nodes"]} == {(7060, False)}
    cluster.do("partition", 3)
    cluster.do("send", "--node", 1, '{"n":1}')
    cluster.eventually_all_store([{"n": 1}], nodes=[1, 2])
    assert cluster.pool(3) == []
    cluster.do("heal")
    cluster.eventually_all_store([{"n": 1}])


class ClusterOfNobody(Cluster):
    """A cluster of an ordinary user, with a copy of the executable in its parent folder."""

    def command(self, *arguments):
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        return [*user, str(self.directory.parent / "supervisor"), *super().command(*arguments)[1:]]


def test_an_ordinary_user_has_a_privileged_port_on_separate_hosts():
    python = shutil.which("python3", path=os.defpath) or sys.executable
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        shutil.copy(SUPERVISOR, f"{folder}/supervisor")
        cluster = ClusterOfNobody(Path(folder, "mesh"))
        os.chown(cluster.directory, 65534, 65534)
        if subprocess.run([*cluster.command()[:4], python, "-c", ""], check=False).returncode != 0:
            pytest.skip("an ordinary user cannot run Python here")
        try:
            hosts = Hosts(cluster, 2, SEPARATE, {"port": 80, "command": [python, shutil.copy(PROGRAM[-1], folder), "tcp"]})
            one, two = hosts
            assert one.ask("node-2", 80) == f"node-2 {one.host}"
            assert two.ask("localhost", 80).startswith("node-2 ")
            assert {"protocol": "tcp", "host": two.host, "port": 80, "actual": f"{two.host}:61080"} in cluster.node(2)["listens"]
            one(f"s = udp(); s.connect({two.address}); s.send(b'question')")
            [[_, *client]] = two.take()
            two(f"inbox.sendto(b'answer', {tuple(client)})")
            assert one("take(s)[0][0]") == "answer"
            one.send(two, "question")
            [[_, *client]] = two.take()
            two(f"inbox.sendto(b'answer', {tuple(client)})")
            assert one.texts() == ["answer"]
        finally:
            cluster.close()
