"""By default, a user's program is killed only on evidence that it hangs. The cases share a cluster, because each takes seconds."""

import json
import socket
import sys

import pytest

from eventually import eventually

PRELUDE = """
import os, signal, socket, threading, time
port = int(os.environ["PORT"])
here = ("127.0.0.1", port)
def beside(work): threading.Thread(target=work).start()
def repeat(step):
    while True: step(); time.sleep(0.2)
def deadlock(): lock = threading.Lock(); lock.acquire(); lock.acquire()
def udp(): made = socket.socket(type=socket.SOCK_DGRAM); made.bind(here); return made
def serve(listener):
    while True: listener.accept()[0].close()
def await_client():
    global listener, client
    listener = socket.create_server(here)
    while not (client := listener.accept()[0]).recv(1): pass
"""


def cluster_of(new_cluster, programs, config=""):
    command = json.dumps([sys.executable, "-uS", "../{{name}}.py"])
    cluster = new_cluster(f"template: none\nmesh: {{links: none, start: independent}}\nworker: {{command: {command}}}\n{config}")
    for number, program in enumerate(programs, 1):
        (cluster.directory / f"node-{number}.py").write_text(PRELUDE + program)
    return cluster


#: What a node does instead of accepting connections, and why it is spared.
WORKING = {
    "repeat(lambda: client.send(b'.'))": "it exchanges messages",
    "repeat(lambda: client.recv(1))": "it exchanges messages",
    "u = udp(); repeat(lambda: u.sendto(b'.', ('127.0.0.1', port + 1)))": "keeps running",
    "u = udp(); u.settimeout(600); beside(lambda: list(iter(lambda: u.recv(9), None))); time.sleep(600)": "keeps running",
    "repeat(lambda: print('at work'))": "it writes to its log",
    "file = open('snapshot', 'wb', 0); repeat(lambda: file.write(bytes(99)))": "it writes data",
    "u = udp(); repeat(lambda: u.sendto(b'.', ('127.0.0.1', port + 80)))": "keeps running",
    "beside(lambda: repeat(int))\nwhile True: client.recv(9999)": "it waits for the network",
    "while True: client.recv(9999)": "it waits for the network",
    "u = socket.socket(socket.AF_UNIX); u.connect('../service'); repeat(lambda: u.send(b'.'))": "keeps running",
    "other = socket.create_server(('127.0.0.1', 0)); repeat(lambda: socket.create_connection(other.getsockname()).close() or other.accept())": "keeps running",
    "listener.close(); time.sleep(600)": "cannot tell whether it hangs",
}
#: The same for nodes that hang while messages pile up, and what is said of them.
HANGING = {
    "deadlock()": "it was waiting for another of its threads",
    "socket.create_connection(here).recv(1)": "it was",
    "time.sleep(600)": "it was asleep",
    "beside(lambda: exec('while True: pass')); time.sleep(600)": "it was computing",
    "listener.close(); os.kill(os.getpid(), signal.SIGSTOP)": "it was stopped by a signal",
    "listener.close(); u = udp(); u.sendto(b'.', here); deadlock()": "it was waiting for another of its threads",
}
#: The same for nodes in which a thread still wakes up. Without the wire, the connections of other tests may be theirs.
TICKING = {
    "beside(lambda: repeat(int)); deadlock()": "in its main thread it was waiting for another",
    "wake = os.eventfd(0); repeat(lambda: os.eventfd_write(wake, 1))": "it was",
    "a, b = socket.socketpair(); repeat(lambda: a.send(b'.') and b.recv(1))": "it was",
    "import socketserver; beside(socketserver.TCPServer(('127.0.0.1', port + 50), None).serve_forever); deadlock()": "in its main thread",
}


@pytest.mark.parametrize("wire", ["on", "off"])
def test_only_nodes_that_hang_are_killed(new_cluster, request, wire):
    hanging = HANGING | TICKING if wire == "on" else HANGING
    cases = [*WORKING, *hanging]
    cluster = cluster_of(new_cluster, [f"await_client()\n{case}" for case in cases], f"wire: {wire}\nrestart: {{policy: never}}")
    service = socket.create_server(str(cluster.directory / "service"), family=socket.AF_UNIX)
    request.addfinalizer(service.close)
    cluster.do("up", len(cases))
    for number in range(1, len(cases) + 1):
        client = socket.create_connection(("127.0.0.1", cluster.port(number)))
        request.addfinalizer(client.close)
        client.sendall(b"." * 2000)
    nodes = {}

    def are_judged():
        nodes.update(zip(cases, cluster.status()["nodes"]))
        assert not [case for case in hanging if not nodes[case]["last_exit"]]
        for case, why in WORKING.items():
            assert why in (nodes[case]["reason"] or ""), case
        return True

    eventually(are_judged, "the hanging nodes are killed, and the others have a remark", within=90)
    for case, said in hanging.items():
        assert said in nodes[case]["last_exit"]["hung"], case


def test_a_slow_start_is_no_hang_and_a_helper_gets_no_advice(new_cluster):
    helper = "serve(socket.create_server(('127.0.0.1', 0)))"
    slow = "\nwhile not os.path.exists('../go'): time.sleep(0.1)\nserve(socket.create_server(here))"
    programs = [
        f"if not os.fork(): {helper}" + slow,
        f"if not os.fork(): os.fork() and os._exit(0); {helper}" + slow,
        f"beside(lambda: {helper})" + slow,
        "deadlock()",
    ]
    cluster = cluster_of(new_cluster, programs, "restart: {policy: never}")
    cluster.do("up", 4, "--no-wait")
    eventually(lambda: cluster.node(4)["state"] == "failed", "the deadlock is found", within=90)
    for number in 1, 2:
        assert cluster.node(number)["reason"] == "not ready yet; cannot tell whether it hangs, so it keeps running"
    assert "listens on" not in cluster.do("events")
    (cluster.directory / "go").touch()
    for number in 1, 2, 3:
        cluster.do("wait", "--node", number)


def test_a_timeout_that_the_user_has_set_needs_no_evidence(new_cluster):
    program = "await_client(); repeat(lambda: print('at work'))"
    cluster = cluster_of(new_cluster, [program, "time.sleep(600)"], "health: {interval: 100ms, timeout: 3s}")
    cluster.do("up", 1)
    cluster.do("add", "--private")
    with socket.create_connection(("127.0.0.1", cluster.port(1))) as client:
        client.send(b".")
    assert "still wrote to its log" in eventually(lambda: cluster.node(1)["last_exit"], "it is killed")["hung"]
    eventually(lambda: cluster.node(2)["uptime_seconds"] > 4, "the private node, which has no check, outlives the timeout")


ON_DEVICE = "s.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b'lo')"


@pytest.mark.parametrize("config", ["wire: off", "wire: on", "hosts: separate"])
def test_every_kind_of_listener_is_seen(new_cluster, config):
    listen = "; s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1); s.bind(('', port)); s.listen(); serve(s)"
    optional = "try: s = socket.socket({})\nexcept OSError: s = socket.socket()\n"
    programs = [
        "s = socket.socket(); " + ON_DEVICE + listen,
        "s = socket.socket(); SO_BINDTOIFINDEX = 62; s.setsockopt(socket.SOL_SOCKET, SO_BINDTOIFINDEX, 1)" + listen,
        optional.format("socket.AF_INET6") + ON_DEVICE + listen,
        optional.format("proto=socket.IPPROTO_MPTCP") + "pass" + listen,
        f"s = socket.socket(type=socket.SOCK_DGRAM); {ON_DEVICE}; s.bind(here); s.recv(1)",
        "for _ in range(4): beside(lambda: serve(socket.create_server(here, reuse_port=True)))",
    ]
    cluster = cluster_of(new_cluster, programs, config)
    cluster.do("up", len(programs))
    assert cluster.restarts() == 0
