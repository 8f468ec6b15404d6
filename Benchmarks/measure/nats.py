"""A NATS cluster: servers that pass a message on to each other's subscribers, without storing it or, with JetStream, on disks.

Publisher and subscribers speak NATS' text protocol over plain sockets. Its Python library takes longer for a message than the
servers do, and would be what is measured.
"""

from __future__ import annotations

import http.client
import json
import selectors
import socket
import subprocess
import time
from contextlib import closing

from processes import free_base_port

from .load import Contender, Run, pump
from .meshes import Mesh
from .report import Figure
from .wire import TRANSACTION_BYTES

SUBJECT = "transactions"


class NatsCluster(Mesh):
    """One nats-server a node, each with a route to every other."""

    program = "NATS (not durable)"
    most_nodes = 50

    def __init__(self, nodes: int) -> None:
        super().__init__(nodes)
        # For each node a port for clients, one for routes, one to look inside.
        self.base_port = free_base_port(3 * nodes)
        self._processes: list[subprocess.Popen[bytes]] = []

    @staticmethod
    def missing() -> str | None:
        return None if Mesh.find("nats-server") else "nats-server: apt-get install nats-server"

    def _route(self, number: int) -> str:
        return f"nats://127.0.0.1:{self.base_port + self.nodes + number}"

    def form(self) -> None:
        for number in range(1, self.nodes + 1):
            command = [
                Mesh.find("nats-server"), "-a", "127.0.0.1", "-p", self.port(number), "-n", f"node-{number}",
                "-m", self.base_port + 2 * self.nodes + number, "--cluster_name", "bench",
                "--cluster", self._route(number), "-l", self.directory / f"node-{number}.log", *self._options(number),
            ]
            if number > 1:
                command += ["--routes", self._route(1)]
            self._processes.append(subprocess.Popen(list(map(str, command)), cwd=self.directory))
            if number == 1:
                self._wait_for_first_server()
        deadline = time.monotonic() + 120
        for number in range(1, self.nodes + 1):
            while self._linked(number) < self.nodes - 1:
                if time.monotonic() > deadline:
                    raise TimeoutError(f"NATS of {self.nodes}: not formed within 120 s")
                time.sleep(0.002)

    def _wait_for_first_server(self) -> None:
        """A server that dials the first one too early retries only after a second."""
        log = self.directory / "node-1.log"
        deadline = time.monotonic() + 60
        while not (log.exists() and "Listening for route connections" in log.read_text()):
            if time.monotonic() > deadline:
                raise TimeoutError("the first NATS server did not listen within 60 s")
            time.sleep(0.001)

    def _options(self, number: int) -> list[object]:
        """Further options of a server."""
        return []

    def _linked(self, number: int) -> int:
        """How many other servers a server has routes to; 0 while it does not answer."""
        connection = http.client.HTTPConnection("127.0.0.1", self.base_port + 2 * self.nodes + number, timeout=10)
        try:
            connection.request("GET", "/routez")
            routes = json.loads(connection.getresponse().read())["routes"] or []
            return len({route["remote_id"] for route in routes})
        except OSError:
            return 0
        finally:
            connection.close()

    def end(self) -> None:
        for process in self._processes:
            process.terminate()
        for process in self._processes:
            process.wait()

    def pids(self) -> list[int]:
        return [process.pid for process in self._processes]


class Client:
    """A connection to a server that has been greeted."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._read_until(b"\r\n")  # INFO
        self.socket.sendall(b'CONNECT {"verbose":false,"pedantic":false}\r\n')
        self.flush()

    def _read_until(self, end: bytes) -> None:
        received = b""
        while end not in received:
            chunk = self.socket.recv(65536)
            if not chunk:
                raise ConnectionError("a NATS server closed the connection")
            received += chunk

    def flush(self) -> None:
        """Returns once the server has taken in everything that was sent."""
        self.socket.sendall(b"PING\r\n")
        self._read_until(b"PONG\r\n")


class _Subscribers:
    """A subscriber at each server. Messages are counted by their bytes, which are known beforehand."""

    def __init__(self, cluster: NatsCluster) -> None:
        self._selector = selectors.DefaultSelector()
        self._clients = [Client(cluster.port(number)) for number in range(1, cluster.nodes + 1)]
        self._received = dict.fromkeys(self._clients, 0)
        for client in self._clients:
            client.socket.sendall(f"SUB {SUBJECT} 1\r\n".encode())
            client.flush()
            self._selector.register(client.socket, selectors.EVENT_READ, client)
        time.sleep(0.5)  # until every server knows every other's subscription

    def wait(self, count: int, timeout: float = 120) -> None:
        """Returns once each has received so many messages in all; raises RuntimeError when one has received more."""
        deadline = time.monotonic() + timeout
        while any(received < count * DELIVERY_BYTES for received in self._received.values()):
            if not (ready := self._selector.select(max(0, deadline - time.monotonic()))):
                raise TimeoutError(f"not all NATS subscribers had {count} messages within {timeout:g} s")
            for key, _ in ready:
                self._received[key.data] += len(key.fileobj.recv(1 << 18))
        if any(received != count * DELIVERY_BYTES for received in self._received.values()):
            raise RuntimeError(f"NATS subscribers received other than {count} messages: {list(self._received.values())}")

    def time_burst(self, publisher: socket.socket, count: int) -> Run:
        sockets = [client.socket.fileno() for client in self._clients]
        return pump([PUBLICATION] * count, publisher.fileno(), sockets, count * DELIVERY_BYTES)

    def __enter__(self) -> _Subscribers:
        return self

    def __exit__(self, *_: object) -> None:
        self._selector.close()
        for client in self._clients:
            client.socket.close()


PUBLICATION = f"PUB {SUBJECT} {TRANSACTION_BYTES}\r\n".encode() + b"x" * TRANSACTION_BYTES + b"\r\n"
#: The size of one message as a subscriber gets it.
DELIVERY_BYTES = len(f"MSG {SUBJECT} 1 {TRANSACTION_BYTES}\r\n") + TRANSACTION_BYTES + len("\r\n")


def throughput(nodes: int) -> Contender:
    """Times messages from the first byte published, on one connection, until a subscriber at each server has all."""

    def send(count: int) -> Run:
        with NatsCluster(nodes) as cluster, _Subscribers(cluster) as subscribers, Client(cluster.port(1)).socket as publisher:
            return subscribers.time_burst(publisher, count)

    return Contender(f"messages received at all {nodes} nodes", NatsCluster.program, send)


def latency(nodes: int, count: int) -> Figure:
    """Milliseconds from publishing one message until a subscriber at each server has it, with nothing else going on."""
    samples = []
    with NatsCluster(nodes) as cluster, _Subscribers(cluster) as subscribers:
        publisher = Client(cluster.port(1)).socket
        for number in range(1, count + 1):
            start = time.perf_counter()
            publisher.sendall(PUBLICATION)
            subscribers.wait(number)
            samples.append((time.perf_counter() - start) * 1000)
        publisher.close()
    return Figure(f"one message to all {nodes} nodes", NatsCluster.program, "ms", tuple(samples))


class JetStreamCluster(NatsCluster):
    """The same with JetStream, and one stream that three of the servers keep in files."""

    program = "NATS JetStream"
    replicas = 3

    def _options(self, number: int) -> list[object]:
        # JetStream wants a route at every server, the first one included.
        first = ["--routes", self._route(2)] if number == 1 else []
        return ["-js", "-sd", self.directory / f"node-{number}", *first]

    def form(self) -> None:
        super().form()
        configuration = {
            "name": "bench", "subjects": [SUBJECT], "storage": "file", "num_replicas": self.replicas,
            "retention": "limits", "discard": "old", "max_msgs": -1, "max_bytes": -1, "max_consumers": -1,
        }
        deadline = time.monotonic() + 60
        while True:  # until the servers have elected a leader
            publisher = Publisher(self.port(1))
            answer = publisher.ask("$JS.API.STREAM.CREATE.bench", json.dumps(configuration).encode())
            # Messages are lost until the first server knows the stream's leader.
            is_ready = answer and "error" not in json.loads(answer) and b'"seq":' in publisher.ask(SUBJECT, b"first")
            publisher.close()
            if is_ready:
                return
            if time.monotonic() > deadline:
                raise TimeoutError(f"{self.program} of {self.nodes}: no stream within 60 s: {answer.decode()}")
            time.sleep(0.1)


class Publisher(Client):
    """Publishes to a stream and counts the acknowledgements, which come once most replicas have a message."""

    #: How many messages may wait for their acknowledgement, as in NATS' own libraries.
    _WINDOW = 4000
    _INBOX = "acknowledgements"
    _ACKNOWLEDGED = b'"seq":'

    def __init__(self, port: int) -> None:
        super().__init__(port)
        self.socket.sendall(f"SUB {self._INBOX} 1\r\n".encode())
        self.flush()
        self.socket.settimeout(2)

    def ask(self, subject: str, request: bytes) -> bytes:
        """The answer to one request; empty when nobody gives one."""
        self.socket.sendall(f"PUB {subject} {self._INBOX} {len(request)}\r\n".encode() + request + b"\r\n")
        received = b""
        try:
            while received.count(b"\r\n") < 2:
                received += self.socket.recv(65536)
        except TimeoutError:
            return b""
        return received.split(b"\r\n")[1]

    def call(self, operation: str, request: dict[str, object]) -> None:
        """Calls JetStream's API, and raises RuntimeError unless that succeeds."""
        answer = self.ask(f"$JS.API.{operation}", json.dumps(request).encode())
        if not answer or "error" in json.loads(answer):
            raise RuntimeError(f"JetStream has refused {operation}: {answer.decode()}")

    def publish(self, count: int) -> None:
        """Returns once so many messages are acknowledged."""
        message = f"PUB {SUBJECT} {self._INBOX} {TRANSACTION_BYTES}\r\n".encode() + b"x" * TRANSACTION_BYTES + b"\r\n"
        self.socket.settimeout(60)
        sent, acknowledged, rest = 0, 0, b""
        while acknowledged < count:
            if fresh := min(count - sent, self._WINDOW - (sent - acknowledged)):
                self.socket.sendall(message * fresh)
                sent += fresh
            chunk = rest + self.socket.recv(1 << 18)
            if b'"error"' in chunk:
                raise RuntimeError(f"JetStream refused a message: {chunk[:300].decode()}")
            acknowledged += chunk.count(self._ACKNOWLEDGED)
            # What a whole acknowledgement may have begun with.
            rest = chunk[-len(self._ACKNOWLEDGED) + 1 :]

    def close(self) -> None:
        self.socket.close()


def durable_throughput(nodes: int) -> Contender:
    """Times messages from the first byte published, on one connection, until all are acknowledged."""

    def send(count: int) -> Run:
        with JetStreamCluster(nodes) as cluster, closing(Publisher(cluster.port(1))) as publisher:
            return Run.of(lambda: publisher.publish(count))

    return Contender(f"messages stored on 3 of {nodes} nodes", JetStreamCluster.program, send)


def durable_latency(nodes: int, count: int) -> Figure:
    """Milliseconds from publishing one message until its acknowledgement, with nothing else going on."""
    samples = []
    with JetStreamCluster(nodes) as cluster:
        publisher = Publisher(cluster.port(1))
        for _ in range(count):
            start = time.perf_counter()
            publisher.publish(1)
            samples.append((time.perf_counter() - start) * 1000)
        publisher.close()
    return Figure(f"one message to most of 3 among {nodes} nodes", JetStreamCluster.program, "ms", tuple(samples))
