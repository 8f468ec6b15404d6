"""Acknowledged writes a second on three nodes, beside Redis and etcd. Each of them syncs a write before it answers.

All get the same client, Benchmarks/writers.c, which checks every answer, and the same transactions. Each run has new servers,
with their files in the temporary directory, so TMPDIR chooses the disk. All clients write to one server:

- to node-1 of the mesh, with TRANSACTION over WebSocket;
- to the primary of Redis, with SET. It has `appendfsync always`, as its two replicas have, and does not wait for them;
- to the leader of etcd, with Put over gRPC, as etcd's own clients do. Writes in flight are streams of one connection. Its JSON
  gateway would add a translation to each write. Only etcd waits until a second server has synced the write too.
"""

from __future__ import annotations

import socket
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial

from eventually import eventually
from processes import free_base_port
from wire import frame, open_socket

from . import etcd
from .catching_up import redis_command, redis_server, texts
from .dissemination import verify
from .load import FIRST_COUNT, Contender, Run, in_turns, write
from .meshes import Mesh, SupervisorMesh
from .report import Figure, note

NODES = 3
#: The clients of each load, and how many writes each of them has in flight.
LOADS = {"one at a time": (1, 1), "50 clients": (50, 1), "1,000 in flight": (1, 1000)}

REDIS = "Redis"
#: A rewrite of the log would be work that the others do not have.
REDIS_DURABILITY = ("--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0")

#: Opens a connection that is ready for writes.
Connect = Callable[[], socket.socket]

#: All programs and runs get the same transactions.
_TEXTS: list[str] = []


class StrictMesh(SupervisorMesh):
    program = "supervisor, strict"
    settings = "mesh: {durability: strict}"


def _connect(port: int) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", port))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


@contextmanager
def _mesh(kind: type[SupervisorMesh], count: int) -> Iterator[Connect]:
    mesh = kind(NODES)
    with mesh:
        yield lambda: open_socket(mesh.port(1), timeout=60)[0]
        mesh.run("wait", "--converged")
        verify(mesh, count)


def _wait_for_redis(ask: Callable[[bytes], bytes], *states: str) -> None:
    """Waits until a server's INFO has all these lines."""
    has_line = "return string.find(redis.call('INFO'), ARGV[1] .. '\\r', 1, true) and 1 or 0"
    try:
        for state in states:
            eventually(lambda: ask(redis_command("EVAL", has_line, "0", state)) == b":1", f"Redis has {state}")
    except AssertionError as error:
        raise TimeoutError(str(error)) from None


@contextmanager
def _redis(count: int) -> Iterator[Connect]:
    port = free_base_port(NODES) + 1
    with ExitStack() as stack:
        primary = stack.enter_context(redis_server(port, *REDIS_DURABILITY))
        options = (*REDIS_DURABILITY, "--replicaof", "127.0.0.1", str(port))
        replicas = [stack.enter_context(redis_server(port + number, *options)) for number in range(1, NODES)]
        for replica in replicas:
            # A replica starts its log anew once it has the primary's data.
            _wait_for_redis(replica, "master_link_status:up", "aof_rewrite_scheduled:0", "aof_rewrite_in_progress:0")
        # The primary passes writes on only after a replica's first report, which can take a second.
        primary(redis_command("SET", "first", ""))
        if primary(redis_command("WAIT", str(len(replicas)), "20000")) != f":{len(replicas)}".encode():
            raise TimeoutError("the replicas of Redis do not follow within 20 s")
        yield partial(_connect, port)
        for replica in replicas:
            _wait_for_redis(replica, f"db0:keys={count + 1},expires=0,avg_ttl=0")


@contextmanager
def _etcd(_: int) -> Iterator[Connect]:
    def connect() -> socket.socket:
        connection = _connect(port)
        etcd.greet(connection)
        return connection

    cluster = etcd.EtcdCluster(NODES)
    with cluster:
        port = cluster.leader_port()
        yield connect


@dataclass
class _Store:
    program: str
    #: Runs new servers for so many writes.
    start: Callable[[int], AbstractContextManager[Connect]]
    #: The protocol's name in Benchmarks/writers.c, and the request that writes a text under a key.
    protocol: str
    request: Callable[[str, str], bytes]
    _requests: list[bytes] = field(default_factory=list)

    def send(self, clients: int, in_flight: int, count: int) -> Run:
        if len(_TEXTS) < count:
            _TEXTS.extend(texts(count)[len(_TEXTS) :])
        self._requests += [self.request(f"{number:08}", _TEXTS[number]) for number in range(len(self._requests), count)]
        with self.start(count) as connect, ExitStack() as stack:
            sockets = [stack.enter_context(connect()).fileno() for _ in range(clients)]
            return write(self.protocol, self._requests[:count], in_flight, sockets)


def _transaction(_: str, text: str) -> bytes:
    return frame(f'{{"type":"TRANSACTION","data":{text}}}'.encode())


def _stores(alone: bool) -> Iterator[_Store]:
    for kind in (SupervisorMesh, StrictMesh):
        yield _Store(kind.program, partial(_mesh, kind), "websocket", _transaction)
    if alone:
        return
    if Mesh.find("redis-server"):
        yield _Store(REDIS, _redis, "redis", partial(redis_command, "SET"))
    else:
        note(f"{REDIS}: skipped, redis-server is not installed: Benchmarks/install")
    if reason := etcd.EtcdCluster.missing():
        note(f"{etcd.EtcdCluster.program}: skipped, {reason}")
    else:
        yield _Store(etcd.EtcdCluster.program, _etcd, "grpc", etcd.put)


def acknowledged(runs: int, alone: bool) -> Iterator[Figure]:
    """Times writes from the first byte sent until the last answer. Under each load, the programs take turns."""
    stores = list(_stores(alone))
    for load, (clients, in_flight) in LOADS.items():
        what = f"acknowledged writes on {NODES} nodes, {load}"
        count = max(FIRST_COUNT, 10 * clients * in_flight)
        contenders = [Contender(what, store.program, partial(store.send, clients, in_flight), count) for store in stores]
        yield from in_turns(contenders, runs, baseline=REDIS)
