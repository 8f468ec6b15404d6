"""Each common resolver finds the nodes by name, or `status` says at its first question why it cannot."""

import subprocess
import sys

import pytest

from examples import require
from hosts import LINKLESS, Hosts, only_loopback

LOOKUP = """
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
int main(void) {
    struct addrinfo *found;
    if (getaddrinfo("node-2", 0, 0, &found) == 0) puts(inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr));
}
"""
GRPC = """
import concurrent.futures, grpc, os
server = grpc.server(concurrent.futures.ThreadPoolExecutor(1))
server.add_insecure_port("0.0.0.0:7001")
server.start()
grpc.channel_ready_future(grpc.insecure_channel("node-2:7001", [("grpc.enable_http_proxy", 0)])).result(20)
print(os.environ["HOST"])
"""
C_ARES = "new (require('dns').Resolver)({timeout: 1000, tries: 1}).resolve4('node-2', (_, all) => console.log(all?.[0] ?? ''))"
#: Tells glibc that no name exists, as nscd does when its own name server has not heard of the nodes.
NSCD = """
    os.mkdir("/var/run/nscd")
    nscd = socket.create_server("/var/run/nscd/socket", family=socket.AF_UNIX)
    def deny():
        while True:
            with nscd.accept()[0] as client:
                client.recv(999)
                client.send(struct.pack("6i", 2, 0, 0, 0, 0, 1))
    in_background(deny) and None
"""
#: Root without the rights that an ordinary user lacks in the network.
ORDINARY = ["setpriv", "--bounding-set=-net_raw,-net_admin,-net_bind_service", "--inh-caps=-all"]


@pytest.fixture(scope="module", autouse=True)
def network():
    with only_loopback():
        yield


@pytest.fixture(scope="module")
def resolvers(tmp_path_factory):
    require("musl-gcc")
    folder = tmp_path_factory.mktemp("resolvers")
    for compiler in "gcc", "musl-gcc":
        subprocess.run([compiler, "-x", "c", "-", "-o", folder / compiler], input=LOOKUP, text=True, check=True)
    return {
        "glibc": [f"{folder}/gcc"],
        "gRPC": [sys.executable, "-c", GRPC],
        "c-ares": ["node", "-e", C_ARES],
        "musl": [f"{folder}/musl-gcc"],
    }


@pytest.mark.parametrize(
    ("rights", "server", "failing"),
    [
        ([], "127.0.0.53", []),
        ([], "192.0.2.53", []),
        ([], "::1", []),
        (ORDINARY, "127.0.0.53", ["c-ares", "musl"]),
        (ORDINARY, "", ["c-ares", "musl"]),
        (ORDINARY, "192.0.2.53", ["c-ares", "musl"]),
    ],
)
def test_a_resolver_finds_a_node_or_is_named(cluster, tmp_path, resolvers, rights, server, failing):
    (tmp_path / "resolv.conf").write_text(f"nameserver {server}\n" * bool(server) + "options timeout:2 attempts:1\n")
    mounts = f'mount --bind {tmp_path}/resolv.conf /etc/resolv.conf && mount -t tmpfs none /var/run/ && exec "$@"'
    launcher = ["unshare", "--mount", "sh", "-c", mounts, "sh", *rights]
    hosts = Hosts(cluster, 2, f"hosts: separate\n{LINKLESS}", {"port": 7000}, launcher)
    one, two = hosts
    one(NSCD)
    for name, command in resolvers.items():
        found = two(f"import subprocess; subprocess.run({command}, stdout=subprocess.PIPE, text=True).stdout.strip()")
        notes = hosts.synced_status()["caveats"]
        if name in failing:
            assert "node-2 cannot look up nodes by name" in notes[0] and "{{host}}" in notes[0], name
            hosts.do("restart 2")
        else:
            assert (found, notes) == (two.host, []), name


def test_a_resolver_that_repeats_its_question_is_named(cluster):
    hosts = Hosts(cluster, 1, f"hosts: separate\n{LINKLESS}", {"port": 7000}, ORDINARY)
    question = b"\7\7\1\0\0\1\0\0\0\0\0\0\6node-1\0\0\1\0\1"
    hosts.nodes[0](f"s = udp(options=[socket.SO_BROADCAST]); s.connect(('127.0.0.1', 53)); s.send({question}); len(s.recv(512))")
    assert hosts.synced_status()["caveats"] == []
    hosts.nodes[0](f"s.send({question})")
    assert "node-1 cannot look up nodes by name" in hosts.synced_status()["caveats"][0]


@pytest.mark.parametrize(
    ("setup", "name"),
    [("hostname box.example.test", "node-2.example.test"), ("export LOCALDOMAIN='a.test b.test'", "node-2.b.test")],
)
def test_a_domain_that_resolv_conf_lacks_is_searched_too(cluster, tmp_path, setup, name):
    """A resolver asks for this name first, and the real name server must not get that question."""
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.53\noptions timeout:2 attempts:1\n")
    script = f'mount --bind {tmp_path}/resolv.conf /etc/resolv.conf && {setup} && exec "$@"'
    one, two = Hosts(cluster, 2, f"hosts: separate\n{LINKLESS}", {"port": 7000}, ["unshare", "--mount", "--uts", "sh", "-c", script, "sh"])
    assert one(f"socket.gethostbyname('{name}.')") == two.host


def test_a_name_that_the_machine_has_taken_is_named(cluster, tmp_path):
    (tmp_path / "hosts").write_text("127.0.0.1 localhost\n127.0.1.1 node-2.example.test node-2 # not node-1\n")
    launcher = ["unshare", "--mount", "sh", "-c", f'mount --bind {tmp_path}/hosts /etc/hosts && exec "$@"', "sh"]
    [note] = Hosts(cluster, 2, f"hosts: separate\n{LINKLESS}", {"port": 7000}, launcher).synced_status()["caveats"]
    assert "/etc/hosts has an entry for `node-2`" in note and "{{host}}" in note
