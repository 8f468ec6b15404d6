"""`run --client-faults`, by what the client itself sees. Times are lower bounds."""

import pytest

from cluster import REPOSITORY
from console_blocks import blocks

ECHO = """
import os, socket, socketserver, threading
class Stream(socketserver.BaseRequestHandler):
    def handle(self):
        while data := self.request.recv(100): self.request.sendall(data)
class Datagram(socketserver.BaseRequestHandler):
    def handle(self): self.request[1].sendto(self.request[0], self.client_address)
address = ("", int(os.environ["PORT"]))
threading.Thread(target=socketserver.UDPServer(address, Datagram).serve_forever).start()
socketserver.ThreadingTCPServer(address, Stream).serve_forever()
"""
CLIENT = """
import json, os, select, socket, subprocess, time, pytest
one, two, three = [(socket.gethostbyname(node.split(":")[0]), int(node.split(":")[1])) for node in os.environ["SUPERVISOR_NODES"].split(",")]
def do(words): return subprocess.check_output(["supervisor", *words.split()], stderr=subprocess.STDOUT, text=True)
def dial(address): return socket.create_connection(address, 20)
def echo(link):
    link.send(b"hello\\n")
    assert link.recv(100) == b"hello\\n"
def seconds(work):
    began = time.monotonic()
    work()
    return time.monotonic() - began

first, second = dial(one), dial(two)
plain, connected = socket.socket(type=socket.SOCK_DGRAM), socket.socket(type=socket.SOCK_DGRAM)
connected.connect(one)
assert do("link client 1 --delay 100ms") == "client – 1: delayed by 100 ms\\n"
assert first.getpeername() == dial(one).getpeername() == one
assert seconds(lambda: echo(first)) >= 0.2 and seconds(lambda: echo(connected)) >= 0.2 and seconds(lambda: dial(one)) >= 0.2
shown = [json.loads(line) for line in do("messages --link client-1 --json").splitlines()]
assert [(message["from"], message["delay_seconds"]) for message in shown] == [("client", 0.1), ("node-1", 0.1)] * 2

do("partition client,1 2,3")
pytest.raises(ConnectionError, echo, second)
pytest.raises(ConnectionRefusedError, dial, three)
for node in (two, one): plain.sendto(b"who", node)
assert plain.recvfrom(100) == (b"who", one)

do("partition client --silent")
with socket.create_server(("127.0.0.1", 0)) as own: dial(own.getsockname())
hanging = socket.socket()
hanging.setblocking(False)
hanging.connect_ex(two)
do("wait")
assert not select.select([], [hanging], [], 0)[1]
do("heal")
hanging.settimeout(20)
echo(hanging)

do("stop 3")
do("link client all --delay 100ms")
assert seconds(lambda: pytest.raises(ConnectionRefusedError, dial, three)) >= 0.2
"""


@pytest.mark.parametrize(
    "settings, options", [("", []), ("", ["--free-ports"]), ("hosts: separate\noverrides: {node-1: {nat: symmetric}}\n", [])]
)
def test_connections_and_datagrams_meet_the_faults(project, settings, options):
    project.write("cluster.yaml", "template: none\nworker: {command: [python3, ../echo.py]}\nmesh: {links: none}\n" + settings)
    project.write("echo.py", ECHO)
    project.write("client.py", CLIENT)
    assert project.run("timeout 60 python3 client.py", "--client-faults", *options) == ("", "")


@pytest.mark.guards_data
def test_verbs_reach_the_nodes_that_the_client_cannot(project):
    script = """
        supervisor partition client
        curl -s "${SUPERVISOR_NODES%%,*}/status" && exit 1
        supervisor send '{"a": 1}'
        supervisor bench broadcast --seconds 1 --rate 5
        supervisor exec 1 -- curl -s "${SUPERVISOR_NODES%%,*}/status"
        supervisor wait --converged
        supervisor partition 1
        curl -s "${SUPERVISOR_NODES%%,*}/status"
        supervisor messages client
    """
    assert project.run(script, "--client-faults")[0].count("client → node-1") == 1


@pytest.mark.parametrize("words", ["link client 1 --down", "partition client", "heal client 1"])
def test_without_the_option_there_is_no_client(project, words):
    assert "give it one with: supervisor run --client-faults" in project.run(f"supervisor {words}", code=1)[1]


@pytest.mark.parametrize(
    "settings, options, code, advice",
    [("", ["--direct"], 2, "leave out --direct"), ("wire: off\n", [], 4, "needs the supervisor to intercept"), ("roles: {client: {}}\n", [], 4, "rename")],
)
def test_a_client_that_faults_could_not_reach_does_not_run(project, settings, options, code, advice):
    project.write("cluster.yaml", settings)
    assert advice in project.run("true", "--client-faults", *options, code=code)[1]


def test_the_guides_redis_client(project):
    guide = REPOSITORY / "docs/guide/slow-servers.md"
    project.write("cluster.yaml", blocks(guide, "yaml")[0])
    project.write("test_client.py", blocks(guide, "python")[0])
    assert "1 passed" in project.finish(project.start("pytest"))[0]
    project.wait_until_nothing_is_left()
