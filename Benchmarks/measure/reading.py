"""How fast programs read from one node, beside NATS and Redis: replaying, following, looking up, and selecting.

All of them get the same client, Benchmarks/pump.c, which only counts bytes. The size of each answer is therefore computed
in advance. Only the selections, whose answers are small, are read and checked in Python.
"""

from __future__ import annotations

import hashlib
import http.client
import json
import random
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from urllib.parse import quote

from hostile import frame
from processes import free_base_port
from wire import open_socket

from . import nats
from .catching_up import redis_command, redis_server, texts, write_pool
from .load import Run, pump, pump_in_rounds
from .meshes import Mesh, SupervisorMesh
from .pool import seconds_until_listening
from .report import Figure, note
from .wire import TRANSACTION_BYTES, transactions

FOLLOWERS = 100
#: How many transactions the followers get at once, and how many one at a time.
BURST_COUNT = 50_000
SINGLE_COUNT = 1_000
LOOK_UP_COUNT = 20_000
SMALL_POOL_COUNT = 1_000
#: One of so many transactions matches the filter.
MATCH_INTERVAL = 1_000
#: How often `transactions -n 1` runs for one sample, which is the median.
NEWEST_COUNT = 11
#: Redis was fastest with pages of about this size. The client asks for all pages at once.
REDIS_PAGE_COUNT = 1_000

#: The bytes of a transaction in the feed over HTTP, and in a WebSocket frame.
LINE_BYTES = len('{"cursor":"","id":"","data":}\n') + 33 + 64 + TRANSACTION_BYTES
FRAME_BYTES = 4 + len('{"type":"TRANSACTION","cursor":"","id":"","data":}') + 33 + 64 + TRANSACTION_BYTES


def _is_installed(command: str) -> bool:
    if Mesh.find(command) is None:
        note(f"{command}: skipped, it is not installed: Benchmarks/install")
    return Mesh.find(command) is not None


@contextmanager
def _node(lines: list[str]) -> Iterator[SupervisorMesh]:
    """Runs one built-in node with these transactions."""
    mesh = SupervisorMesh(1)
    with mesh:
        mesh.run("stop", 1)
        write_pool(mesh.pools()[0], lines)
        mesh.run("start", 1)
        subprocess.run(["sync", mesh.pools()[0]], check=True)
        yield mesh


@contextmanager
def _nats_server(*options: str) -> Iterator[int]:
    """Runs one server without a cluster, and yields its port."""
    port = free_base_port(1) + 1
    with tempfile.TemporaryDirectory(prefix="nats-") as folder:
        command = [str(Mesh.find("nats-server")), "-a", "127.0.0.1", "-p", str(port), "-l", "log", *options]
        with subprocess.Popen(command, cwd=folder) as process:
            try:
                seconds_until_listening(process, port)
                yield port
            finally:
                process.kill()


def _request(target: str) -> bytes:
    return f"GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()


def _time_answer(port: int, requests: list[bytes], answer_bytes: int) -> Run:
    with socket.create_connection(("127.0.0.1", port)) as connection:
        return pump(requests, connection.fileno(), [connection.fileno()], answer_bytes)


def _figures(what: str, program: str, count: int, runs: tuple[Run, ...]) -> Iterator[Figure]:
    yield Figure(what, program, "/s", tuple(count / run.seconds for run in runs))
    shares = tuple(100 * run.load_seconds / run.seconds for run in runs)
    yield Figure(what, f"the client of {program}", "% of a core", shares)


# Replaying


@contextmanager
def _feed(lines: list[str]) -> Iterator[Callable[[], Run]]:
    with _node(lines) as node:
        yield lambda: _time_answer(node.port(1), [_request("/feed")], len(lines) * LINE_BYTES)


@contextmanager
def _redis_stream(lines: list[str]) -> Iterator[Callable[[], Run]]:
    port = free_base_port(1) + 1
    numbers = range(1, len(lines) + 1)
    pages = [numbers[first : first + REDIS_PAGE_COUNT] for first in range(0, len(lines), REDIS_PAGE_COUNT)]
    add_page = "for i = 2, #ARGV do redis.call('XADD', KEYS[1], ARGV[1] + i - 2 .. '-0', 'd', ARGV[i]) end return 1"

    def entry_bytes(number: int) -> int:
        name = f"{number}-0"
        return len(f"*2\r\n${len(name)}\r\n{name}\r\n*2\r\n$1\r\nd\r\n${TRANSACTION_BYTES}\r\n\r\n") + TRANSACTION_BYTES

    with redis_server(port) as ask:
        for page in pages:
            answer = ask(redis_command("EVAL", add_page, "1", "pool", str(page[0]), *lines[page[0] - 1 : page[-1]]))
            if answer != b":1":
                raise RuntimeError(f"Redis has not stored a page: {answer.decode()}")
        requests = [redis_command("XRANGE", "pool", str(page[0]), str(page[-1])) for page in pages]
        answer_bytes = sum(len(f"*{len(page)}\r\n") for page in pages) + sum(map(entry_bytes, numbers))
        yield lambda: _time_answer(port, requests, answer_bytes)


@contextmanager
def _jetstream(lines: list[str]) -> Iterator[Callable[[], Run]]:
    """A stream in files, and for each run a new push consumer that sends no acknowledgements."""
    count = len(lines)
    consumers = iter(range(1000, 10_000))

    def message_bytes(number: int) -> int:
        # The reply subject names the stream, the consumer, the attempt, two numbers, the time, and how many are left.
        reply = f"$JS.ACK.bench.1000.1.{number}.{number}.{'0' * 19}.{count - number}"
        return len(f"MSG {nats.SUBJECT} 1 {reply} {TRANSACTION_BYTES}\r\n\r\n") + TRANSACTION_BYTES

    def replay() -> Run:
        name = str(next(consumers))
        settings = {"durable_name": name, "deliver_subject": f"to.{name}", "deliver_policy": "all", "ack_policy": "none"}
        publisher.call(f"CONSUMER.DURABLE.CREATE.bench.{name}", {"stream_name": "bench", "config": settings})
        with nats.Client(port).socket as reader:
            return pump([f"SUB to.{name} 1\r\n".encode()], reader.fileno(), [reader.fileno()], answer_bytes)

    answer_bytes = sum(map(message_bytes, range(1, count + 1)))
    with _nats_server("-js", "-sd", ".") as port:
        publisher = nats.Publisher(port)
        with publisher.socket:
            publisher.call("STREAM.CREATE.bench", {"name": "bench", "subjects": [nats.SUBJECT], "storage": "file"})
            publisher.publish(count)
            yield replay


def replaying(count: int, runs: int, alone: bool) -> Iterator[Figure]:
    """Times one reader from its request until it has all transactions. The programs take turns."""
    lines = texts(count)
    with ExitStack() as stack:
        replays = {"supervisor": stack.enter_context(_feed(lines))}
        if not alone and _is_installed("redis-server"):
            replays["Redis XRANGE"] = stack.enter_context(_redis_stream(lines))
        if not alone and _is_installed("nats-server"):
            replays["NATS JetStream"] = stack.enter_context(_jetstream(lines))
        rounds = [[replay() for replay in replays.values()] for _ in range(runs)]
    for program, samples in zip(replays, zip(*rounds)):
        yield from _figures(f"one reader replays {count:,} transactions", program, count, samples)


# Following


@dataclass(frozen=True)
class _Audience:
    """A server with its followers, and one connection that writes."""

    writer: socket.socket
    followers: list[socket.socket]
    #: What the writer sends, and how many bytes each follower gets for one of those.
    messages: list[bytes]
    message_bytes: int

    def measure(self) -> tuple[Run, float]:
        """Returns the run of a burst, and the median milliseconds for a single message."""
        goals = [follower.fileno() for follower in self.followers]
        singles = pump_in_rounds(SINGLE_COUNT, self.messages[:SINGLE_COUNT], self.writer.fileno(), goals, self.message_bytes)
        burst = pump(self.messages[SINGLE_COUNT:], self.writer.fileno(), goals, BURST_COUNT * self.message_bytes)
        return burst, 1000 * sorted(run.seconds for run in singles)[SINGLE_COUNT // 2]


def _skip_until(follower: socket.socket, text: bytes) -> None:
    received = b""
    while text not in received:
        if not (chunk := follower.recv(1 << 16)):
            raise ConnectionError("the node has closed a follower's connection")
        received += chunk


@contextmanager
def _subscribers_of_node() -> Iterator[_Audience]:
    with _node([]) as node, ExitStack() as stack:
        writer, *followers = (stack.enter_context(open_socket(node.port(1), timeout=60)[0]) for _ in range(1 + FOLLOWERS))
        for follower in followers:
            follower.sendall(frame(1, b'{"type":"SUBSCRIBE"}'))
        # The bytes of CAUGHT_UP must not be counted. It comes before or after the first transaction, but before the second.
        for number in (1, 2):
            writer.sendall(frame(1, b'{"type":"TRANSACTION","data":{"before":%d}}' % number))
            for follower in followers:
                _skip_until(follower, b'{"before":%d}}' % number)
        yield _Audience(writer, followers, transactions(SINGLE_COUNT + BURST_COUNT), FRAME_BYTES)


@contextmanager
def _subscribers_of_nats() -> Iterator[_Audience]:
    with _nats_server() as port, ExitStack() as stack:
        clients = [nats.Client(port) for _ in range(1 + FOLLOWERS)]
        writer, *followers = (stack.enter_context(client.socket) for client in clients)
        for client in clients[1:]:
            client.socket.sendall(f"SUB {nats.SUBJECT} 1\r\n".encode())
            client.flush()
        yield _Audience(writer, followers, [nats.PUBLICATION] * (SINGLE_COUNT + BURST_COUNT), nats.DELIVERY_BYTES)


def following(runs: int, alone: bool) -> Iterator[Figure]:
    """Times transactions from the first byte sent until all followers have them. The programs take turns."""
    audiences = {"supervisor": _subscribers_of_node}
    if not alone and _is_installed("nats-server"):
        audiences[nats.NatsCluster.program] = _subscribers_of_nats
    results: dict[str, list[tuple[Run, float]]] = {program: [] for program in audiences}
    for _ in range(runs):
        for program, start in audiences.items():
            with start() as audience:
                results[program].append(audience.measure())
    for program, samples in results.items():
        bursts, milliseconds = zip(*samples)
        yield from _figures(f"deliveries to {FOLLOWERS} followers", program, FOLLOWERS * BURST_COUNT, bursts)
        yield Figure(f"one transaction to {FOLLOWERS} followers", program, "ms", milliseconds)


# Looking up


def _id_of(line: str) -> str:
    return hashlib.sha256(json.dumps(json.loads(line), sort_keys=True, separators=(",", ":")).encode()).hexdigest()


def _microseconds_per_look_up(port: int, lines: list[str]) -> float:
    """Asks for random transactions, one after the other, and returns the median time."""
    requests = [_request(f"/transactions/{_id_of(line)}") for line in random.choices(lines, k=LOOK_UP_COUNT)]
    with socket.create_connection(("127.0.0.1", port)) as connection:
        connection.sendall(requests[0])
        answer = connection.recv(1 << 16)
        if not answer.startswith(b"HTTP/1.1 200 ") or not answer.endswith(b"}\n"):
            raise RuntimeError(f"the node has not answered with a transaction: {answer.decode()}")
        look_ups = pump_in_rounds(LOOK_UP_COUNT, requests, connection.fileno(), [connection.fileno()], len(answer))
    return 1e6 * sorted(run.seconds for run in look_ups)[LOOK_UP_COUNT // 2]


def looking_up(count: int, runs: int) -> Iterator[Figure]:
    large = texts(count)
    small = large[:SMALL_POOL_COUNT]
    with _node(small) as small_node, _node(large) as large_node:
        pools = [(small_node.port(1), small), (large_node.port(1), large)]
        rounds = [[_microseconds_per_look_up(port, lines) for port, lines in pools] for _ in range(runs)]
    for (_, lines), samples in zip(pools, zip(*rounds)):
        yield Figure(f"a look-up among {len(lines):,} transactions", "supervisor", "µs", samples)


# Selecting


def _milliseconds_for_newest(node: SupervisorMesh, newest: str) -> float:
    """Returns the median time of `transactions -n 1`, from the start of the command to its end."""
    samples = []
    for _ in range(NEWEST_COUNT):
        start = time.perf_counter()
        output = node.run("transactions", "-n", 1)
        samples.append(1000 * (time.perf_counter() - start))
        if output.splitlines() != [newest]:
            raise RuntimeError(f"`transactions -n 1` has not printed the newest transaction: {output[:300]}")
    return sorted(samples)[NEWEST_COUNT // 2]


def _has_filters(node: SupervisorMesh) -> bool:
    with closing(http.client.HTTPConnection("127.0.0.1", node.port(1), timeout=60)) as connection:
        connection.request("GET", "/feed?since=now&match=" + quote('{"amount":0}'))
        return connection.getresponse().getheader("Ignored-Fields") is None


def _milliseconds_for_matches(node: SupervisorMesh, matches: list[str]) -> float:
    """Reads the whole feed with a filter for the recipient of `matches`."""
    wanted = [json.loads(line) for line in matches]
    target = "/feed?match=" + quote(json.dumps({"toAddress": wanted[0]["toAddress"]}), safe="")
    with closing(http.client.HTTPConnection("127.0.0.1", node.port(1), timeout=60)) as connection:
        connection.connect()
        start = time.perf_counter()
        connection.request("GET", target)
        body = connection.getresponse().read()
        seconds = time.perf_counter() - start
    # A line without `data` only carries a cursor.
    found = [line["data"] for line in map(json.loads, body.splitlines()) if "data" in line]
    if found != wanted:
        raise RuntimeError(f"the filter has given {len(found):,} transactions, not the {len(wanted):,} that match")
    return 1000 * seconds


def selecting(count: int, runs: int) -> Iterator[Figure]:
    """Times reading only the newest transaction, from a small and a large pool in turns, and reading with a filter."""
    large = texts(count)
    matches = texts(len(large[::MATCH_INTERVAL]), digit="1")
    large[::MATCH_INTERVAL] = matches
    small = large[:SMALL_POOL_COUNT]
    with _node(small) as small_node, _node(large) as large_node:
        pools = [(small_node, small), (large_node, large)]
        rounds = [[_milliseconds_for_newest(node, lines[-1]) for node, lines in pools] for _ in range(runs)]
        for (_, lines), samples in zip(pools, zip(*rounds)):
            yield Figure(f"`transactions -n 1` with {len(lines):,} transactions", "supervisor", "ms", samples)
        if not _has_filters(large_node):
            note("no figure for reading with a filter, which earlier releases lack")
            return
        samples = tuple(_milliseconds_for_matches(large_node, matches) for _ in range(runs))
    yield Figure(f"reading the {len(matches):,} of {count:,} transactions that match a filter", "supervisor", "ms", samples)
