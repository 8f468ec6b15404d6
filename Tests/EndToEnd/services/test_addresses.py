"""Roles and nodes have host names, and published ports lead to them."""

import os
import signal
import socket
import threading

import pytest
from eventually import eventually

RESOLVE = "import socket, sys; print(*(','.join(sorted(socket.gethostbyname_ex(name)[2])) for name in sys.argv[1:]))"
GREETING = "import socket, sys; print(socket.create_connection((sys.argv[1], sys.argv[2])).makefile().readline(), end='')"


def greeting(port):
    try:
        with socket.create_connection(("localhost", port), 10) as client:
            return client.makefile().readline().split()[0]
    except ConnectionError as error:
        return type(error)


@pytest.fixture
def port(shop):
    """The first published port of the role `web`, which has two nodes."""
    number = shop.cluster.port(10)
    web = {"nodes": 2, "port": 8000, "publish": [f"{number}:8000"], "command": "python3 service.py db:6379", "after": "db"}
    shop.configure(roles={"db": {"port": 6379}, "web": web})
    return number


def test_a_role_resolves_to_its_nodes_also_after_an_add(shop, port):
    shop.say("up")
    shop.say("add", "web")
    db, *web = [node["host"] for node in shop.cluster.status()["nodes"]]
    assert shop.cluster.do("exec", "db", "python3", "-c", RESOLVE, "DB", "web", "web-3").split() == [db, ",".join(web), web[2]]
    assert shop.cluster.node(1)["peers"] == ["node-2", "node-3", "node-4"]
    assert [greeting(port + index) for index in range(3)] == ["node-2", "node-3", "node-4"]


def test_a_kept_node_keeps_its_host_name_until_it_is_given_another(shop):
    def names():
        return [shop.cluster.do("exec", number, "uname", "-n").strip() for number in (1, 2, 3)]

    shop.configure(hosts="shared", mesh={"links": "none"}, roles={"queue": {"nodes": 2}})
    shop.say("up")
    shop.say("down", "--keep")
    shop.configure(hosts="separate", roles={"queue": {"nodes": 3}})
    assert "queue-1 and queue-2 still use the host name of this machine" in shop.cluster.do("up")
    shop.say("remove", 2, 3, "--keep")
    shop.say("up")
    assert names() == [socket.gethostname()] * 2 + ["node-3"]
    shop.worker(hostname="rabbit{{index}}.test")
    shop.say("up", "--update")
    assert names() == ["rabbit1.test", "rabbit2.test", "rabbit3.test"]
    assert shop.cluster.do("exec", 1, "python3", "-c", RESOLVE, "rabbit3.test").strip() == shop.cluster.node(3)["host"]
    # Without a search list, glibc first asks for queue-3.test.
    assert shop.cluster.do("exec", 1, "python3", "-c", RESOLVE, "queue-3").strip() == shop.cluster.node(3)["host"]


def test_with_shared_hosts_the_name_of_a_role_gets_a_remark(shop):
    question = rb"b'\0\1\1\0\0\1\0\0\0\0\0\0\2db\0\0\1\0\1'".decode()
    shop.write("ask.py", f"import socket; socket.socket(type=socket.SOCK_DGRAM).sendto({question}, ('127.0.0.1', 53)); import service")
    shop.configure(hosts="shared", roles={"db": {}, "web": {"command": "python3 ask.py", "env": ["STORE=redis://db:6379"]}})
    shop.say("up")
    written, asked = shop.cluster.status()["notes"]
    assert "STORE seems to use `db` as a host name" in written
    assert "node-2 has looked up the host name `db`" in asked


@pytest.mark.guards_data
def test_a_published_port_carries_a_long_stream_and_its_end(shop, port):
    assert f"localhost:{port + 1}" in shop.cluster.do("up")
    sent = os.urandom(30 << 20)
    with socket.create_connection(("127.0.0.1", port), 30) as client, client.makefile("rb") as stream:
        threading.Thread(target=lambda: (client.sendall(sent), client.shutdown(socket.SHUT_WR))).start()
        stream.readline()
        is_whole = stream.read() == sent
    assert is_whole


def test_a_published_port_outlives_daemon_and_wire_but_not_its_node(shop, port):
    shop.say("up")
    shop.kill_daemon()
    assert greeting(port) == "node-2"
    shop.say("up")
    os.kill(shop.cluster.wire_process(), signal.SIGKILL)
    eventually(lambda: greeting(port) == "node-2", "the next wire process listens")
    shop.say("stop", 2)
    assert greeting(port) is ConnectionResetError
    shop.say("remove", 3)
    eventually(lambda: greeting(port + 1) is ConnectionRefusedError, "the port is free")
    shop.say("down", "--keep")
    assert greeting(port) is ConnectionRefusedError


def test_a_taken_port_is_refused_beforehand_and_another_needs_no_restart(shop, port):
    with socket.create_server(("127.0.0.1", port + 1)):
        assert f"port {port + 1} is taken by pid {os.getpid()}" in shop.cluster.run("up").stderr
    assert not shop.path("node-1").exists()
    shop.say("up")
    pids = shop.cluster.pids()
    shop.settings["roles"]["web"]["publish"] = f"{port + 1}:8000"
    shop.configure()
    shop.say("up", "--update")
    assert [greeting(port + index) for index in range(3)] == [ConnectionRefusedError, "node-2", "node-3"]
    assert shop.cluster.pids() == pids


def test_a_node_that_dials_a_published_port_meets_faults(shop, port):
    shop.configure(roles={"db": {"port": 6379, "publish": f"{port}:6379"}, "web": {"command": f"python3 service.py localhost:{port}", "after": "db"}})
    shop.say("up")
    shop.say("partition", "db")
    eventually(lambda: "lost localhost" in shop.cluster.logs(), "the node notices")
    assert greeting(port) == "node-1"


@pytest.mark.guards_data
@pytest.mark.parametrize("hosts, lists", [("separate", {}), ("shared", {}), ("shared", {"all": {"each": "{{port}}"}})])
def test_the_addresses_of_up_lead_a_test_to_the_copy(shop, port, hosts, lists):
    shop.configure(hosts=hosts, lists=lists, mesh={"links": "none"}, roles={"web": {"publish": f"{port}:{{{{port}}}}"}})
    shop.say("up", 2)
    node = shop.cluster.node(1)
    for address in [("localhost", port), (node["host"], node["port"])] + [("web", node["port"])] * (hosts == "separate"):
        assert "/supervisor-run-" in shop.cluster.do("run", "--", "python3", "-c", GREETING, *address)
    assert "ConnectionRefused" in shop.say("run", "--", "python3", "-c", GREETING, "127.0.0.1", port + 1, code=1)


@pytest.mark.skipif(not os.path.exists("/proc/net/if_inet6"), reason="this machine has no IPv6")
def test_a_port_that_the_kernel_has_chosen_can_be_bound_for_both_families(shop):
    both = "one = socket.create_server(('', 0)); two = socket.create_server(('::', one.getsockname()[1]), family=socket.AF_INET6)"
    shop.write("both.py", f"import socket; {both}; print(one.getsockname()[1], flush=True); import service")
    shop.configure(mesh={"links": "none"}, roles={"db": {"command": "python3 both.py"}})
    shop.say("up")
    chosen = shop.path("node-1/node.log").read_text().strip()
    shop.settings["roles"]["web"] = {"command": f"python3 service.py db:{chosen}"}
    shop.configure()
    shop.say("up")
    eventually(lambda: shop.cluster.node(1)["peers"] == ["node-2"], "a peer reaches that port")
