"""A stream ends cleanly only if its sender closes it. After any other end, both programs get an error."""

import pytest

from hosts import Hosts
from processes import kill_and_wait

pytestmark = pytest.mark.guards_data


def connect(hosts):
    """Lets node-1 dial node-2 from a port at which it listens, as libp2p does."""
    one, two = hosts
    for node in hosts:
        port = node("listener = socket.create_server(('127.0.0.1', 0), reuse_port=True); listener.getsockname()[1]")
    one(f"""
        link = socket.socket()
        link.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        link.bind(listener.getsockname())
        link.connect(('127.0.0.1', {port}))
        link.send(b'half')
    """)
    assert two("link = listener.accept()[0]; link.recv(4).decode()") == "half"
    return port


def next_reads(hosts):
    return [node("link.settimeout(TIMEOUT); error_of(lambda: link.recv(9).decode())") for node in hosts]


@pytest.mark.parametrize("fault", ["partition 1", "partition 1 --silent", "link 1 2 --down", None])
def test_a_cut_and_a_killed_wire_reset_the_stream(cluster, fault):
    hosts = Hosts(cluster, 2)
    connect(hosts)
    hosts.do(fault) if fault else kill_and_wait(cluster.wire_process())
    assert next_reads(hosts) == ["ECONNRESET"] * 2


def test_a_new_daemon_resets_a_stream_that_it_cannot_observe(cluster):
    hosts = Hosts(cluster, 2)
    hosts.kill_daemon()
    connect(hosts)
    hosts.up()
    assert next_reads(hosts) == ["ECONNRESET"] * 2


def test_a_relayed_stream_and_its_addresses_outlive_the_daemon(cluster):
    hosts = Hosts(cluster, 2)
    port = connect(hosts)
    for step in hosts.kill_daemon, hosts.up:
        step()
        assert hosts.nodes[0]("link.getpeername()[1]") == port
        for node in hosts:
            node("link.send(b'more')")
        assert next_reads(hosts) == ["more"] * 2
