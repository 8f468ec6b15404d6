"""By default, a user's program is killed only if none of its threads can go on. The cases share a cluster, because each takes seconds."""

import json
import os
import signal
import socket
import sys

import pytest

from eventually import eventually
from examples import require

PRELUDE = """
import mmap, os, signal, socket, threading, time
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
    cluster = new_cluster(f"template: none\nmesh: {{links: none, start: independent}}\nworker: {{command: {command}, stdin: true}}\n{config}")
    for number, program in enumerate(programs, 1):
        (cluster.directory / f"node-{number}.py").write_text(PRELUDE + program)
    return cluster


#: What a node does while a client waits for it. Some of these hang, but from outside nobody can be sure.
DOUBTFUL = [
    "repeat(lambda: client.recv(1))",
    "file = open('snapshot', 'w+b'); file.truncate(99); data = mmap.mmap(file.fileno(), 0); repeat(lambda: data.write_byte(1) or data.seek(0))",
    "breakpoint()",
    "time.sleep(600)",
    "os.nice(19)\nwhile True: pass",
    "listener.close(); time.sleep(600)",
    "beside(lambda: repeat(int)); deadlock()",
    "import multiprocessing; multiprocessing.Semaphore(0).acquire()",
    "signal.signal(signal.SIGALRM, lambda *_: 0); signal.setitimer(signal.ITIMER_REAL, 0.5, 0.5); deadlock()",
]
#: The same for nodes that cannot go on, and what is said of them.
HANGING = {
    "deadlock()": "it was waiting for another of its threads",
    "os.kill(os.getpid(), signal.SIGSTOP)": "it was stopped by a signal",
    "listener.close(); u = udp(); u.sendto(b'.', here); deadlock()": "it was waiting for another of its threads",
}
INSPECTED = """
require('net').createServer((client) => client.once('data', () => { console.log('at the breakpoint'); debugger; }))
  .listen(process.env.PORT, '127.0.0.1');
const { Worker } = require('worker_threads');
new Worker(`const session = new (require('inspector').Session)(); session.connectToMainThread();
  session.post('Debugger.enable', () => require('fs').writeFileSync('attached', '')); setInterval(() => {}, 1e9);`, { eval: true });
"""


def call(cluster, number, request):
    """Sends enough to keep a node busy, and leaves a second client waiting."""
    for data in b"." * 2000, b"":
        client = socket.create_connection(("127.0.0.1", cluster.port(number)))
        request.addfinalizer(client.close)
        client.sendall(data)


@pytest.mark.parametrize("wire", ["on", "off"])
def test_only_nodes_that_cannot_go_on_are_killed(new_cluster, request, wire):
    cases = [*DOUBTFUL, *HANGING]
    programs = [f"await_client()\nwhile not os.path.exists('../go'): time.sleep(0.05)\n{case}" for case in cases]
    cluster = cluster_of(new_cluster, programs, f"wire: {wire}\nrestart: {{policy: never}}")
    cluster.do("up", len(cases))
    for number in range(1, len(cases) + 1):
        call(cluster, number, request)
    (cluster.directory / "go").touch()

    def are_judged():
        nodes = dict(zip(cases, cluster.status()["nodes"]))
        assert not [case for case in HANGING if not nodes[case]["last_exit"]]
        events = cluster.do("events")
        for case in DOUBTFUL:
            assert not nodes[case]["last_exit"] and "has not killed it" in (nodes[case]["reason"] or ""), case
            assert events.count(f"{nodes[case]['name']}: fails the health check after 5 s") == 1, case
        return nodes

    nodes = eventually(are_judged, "the hanging nodes are killed, and the others are reported once", within=90)
    for case, said in HANGING.items():
        assert said in nodes[case]["last_exit"]["hung"], case


def test_javascript_at_a_breakpoint_is_reported_and_lives(own_program, request):
    require("node")
    cluster = own_program("worker: {command: [node, main.js]}\nmesh: {links: none}\n", {"main.js": INSPECTED})
    cluster.do("up", 1)
    eventually((cluster.folder(1) / "attached").exists, "the debugger is attached")
    call(cluster, 1, request)
    eventually(lambda: "at the breakpoint" in cluster.do("logs"), "the node stands")
    call(cluster, 1, request)
    eventually(lambda: "supervisor restart node-1" in cluster.do("events"), "it is reported", within=60)
    reported = cluster.node(1)["uptime_seconds"]
    eventually(lambda: cluster.node(1)["uptime_seconds"] > reported + 4, "it outlives the time in which a hang is killed")
    assert cluster.restarts() == 0


def test_a_stopped_program_is_killed_also_without_a_client(new_cluster):
    cluster = cluster_of(new_cluster, ["serve(socket.create_server(here))"])
    cluster.do("up", 1)
    os.kill(cluster.node(1)["pid"], signal.SIGSTOP)
    assert "stopped by a signal" in eventually(lambda: cluster.node(1)["last_exit"], "it is killed", within=60)["hung"]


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
        assert cluster.node(number)["reason"] == "not ready yet; it may only be slow, so the supervisor has not killed it"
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
    assert "its last log line: at work" in eventually(lambda: cluster.node(1)["last_exit"], "it is killed")["hung"]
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
