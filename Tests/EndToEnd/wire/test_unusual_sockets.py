"""Programs that use sockets in unusual ways must not notice that their connections are observed."""

from __future__ import annotations

import hashlib
import textwrap
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster import Cluster
from eventually import eventually
from processes import open_descriptors
from puppets import Puppets

#: Accepts connections for ever, and returns what arrives on each.
ECHO = """
import threading
def serve():
    while True:
        connection = listener.accept()[0]
        threading.Thread(target=echo, args=(connection,), daemon=True).start()
def echo(connection):
    with connection:
        try:
            while data := connection.recv(65536):
                connection.sendall(data)
        except OSError:
            pass
threading.Thread(target=serve, daemon=True).start()
"""

#: Defines `talk`, which says something on a connection and checks the echo.
TALK = """
import ctypes, errno, os, select, signal, socket, struct, subprocess, sys, threading, time
def talk(link, text=b"hello"):
    link.settimeout(10)
    link.sendall(text)
    answer = b""
    while len(answer) < len(text):
        data = link.recv(65536)
        assert data, "the connection has ended"
        answer += data
    assert answer == text, answer
here = ("127.0.0.1", ports[2])
def child(*lines):
    # Runs the lines in a process of its own; its descendants are waited for, too.
    done = subprocess.run([sys.executable, "-c", "\\n".join([code, *lines])], capture_output=True, text=True)
    assert not done.stderr, done.stderr
    return True
"""


@pytest.fixture(scope="module")
def echoing(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Puppets]:
    """Three nodes; the second and the third return what the first says."""
    cluster = Cluster(tmp_path_factory.mktemp("odd"))
    try:
        puppets = Puppets(cluster, count=3)
        for number in (2, 3):
            puppets.run(number, ECHO)
        yield puppets
    finally:
        cluster.close()


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[Puppets]:
    """Two nodes that accept nothing by themselves."""
    cluster = Cluster(tmp_path / "mesh")
    try:
        yield Puppets(cluster)
    finally:
        cluster.close()


CONNECTS = {
    "from many threads at once": """
        def dial():
            for _ in range(20):
                with socket.create_connection(here, 10) as link:
                    talk(link)
            done.append(1)
        done = []
        threads = [threading.Thread(target=dial) for _ in range(32)]
        for thread in threads: thread.start()
        for thread in threads: thread.join()
        result = len(done) == 32
    """,
    "a thousand without waiting": """
        links = []
        for _ in range(1000):
            link = socket.socket()
            link.setblocking(False)
            assert link.connect_ex(here) in (0, errno.EINPROGRESS)
            links.append(link)
        for link in links:
            assert select.select([], [link], [], 10)[1]
            talk(link)
            link.close()
        result = True
    """,
    "again after a refusal, on the same socket": """
        link = socket.socket()
        nobody = socket.socket()
        nobody.bind(("127.0.0.1", 0))
        assert link.connect_ex(nobody.getsockname()) == errno.ECONNREFUSED
        link.connect(here)
        talk(link)
        result = link.connect_ex(here) == errno.EISCONN
    """,
    "with UDP": """
        link = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        link.connect(here)
        link.connect(("127.0.0.1", ports[1]))
        result = link.getpeername()[1] == ports[1]
    """,
    "from a child that outlives its parent": """
        result = child("if os.fork(): os._exit(0)", "time.sleep(0.1)", "talk(socket.create_connection(here, 10))")
    """,
    "that forbid others to look at their memory": """
        result = child("assert ctypes.CDLL(None).prctl(4, 0, 0, 0, 0) == 0", "talk(socket.create_connection(here, 10))")
    """,
    "while signals arrive": """
        result = child(
            "signal.signal(signal.SIGALRM, lambda *_: None)",
            "signal.siginterrupt(signal.SIGALRM, False)",
            "signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)",
            "for _ in range(1000):",
            "    with socket.create_connection(here) as link: talk(link)",
        )
    """,
    "whose socket another thread closes meanwhile": """
        def close(number):
            try: os.close(number)
            except OSError: pass
        for _ in range(300):
            link = socket.socket()
            number = link.detach()
            thread = threading.Thread(target=close, args=(number,))
            other = socket.socket(fileno=os.dup(number))
            thread.start()
            other.connect_ex(here)
            thread.join()
            other.close()
        with socket.create_connection(here, 10) as link: talk(link)
        result = True
    """,
}


@pytest.mark.parametrize("code", CONNECTS.values(), ids=CONNECTS)
def test_programs_may_connect(echoing: Puppets, code: str) -> None:
    prelude = f"ports = {{2: {echoing.cluster.port(2)}}}\n{TALK}"
    assert echoing.run(1, f"code = {prelude!r}\n{TALK}{textwrap.dedent(code)}") is True


def test_all_peers_may_be_dialled_from_one_port(echoing: Puppets) -> None:
    """As libp2p does, from the port at which it listens. The connections are observed like all others."""
    echoing.run(1, TALK + """
with socket.socket() as any:
    any.bind(("127.0.0.1", 0))
    port = any.getsockname()[1]
for number in (2, 3):
    link = socket.socket()
    link.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    link.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    link.bind(("127.0.0.1", port))
    link.connect(("127.0.0.1", ports[number]))
    talk(link)
    kept.append(link)
""")
    eventually(lambda: echoing.links() == 2, "both links are seen")
    echoing.run(1, "while kept: kept.pop().close()")


@pytest.mark.guards_data
def test_a_reset_arrives_behind_what_was_said(pair: Puppets) -> None:
    """As over a slow line: the last words of a program that closes without reading are not lost."""
    pair.cluster.do("link", 1, 2, "--delay", "100ms", "--one-way")
    reader = pair.start(2, """
        connection = listener.accept()[0]
        connection.sendall(b"nobody reads this")
        data = b""
        try:
            while part := connection.recv(65536): data += part
            end = "closed"
        except ConnectionResetError:
            end = "reset"
        result = [data.decode(), end]
    """)
    pair.run(1, """
        import select, socket
        link = socket.create_connection(("127.0.0.1", ports[2]))
        select.select([link], [], [])
        link.sendall(b"last words")
        link.close()
    """)
    assert reader.result() == ["last words", "reset"]


def test_a_writer_learns_that_a_program_has_gone_that_only_listened(pair: Puppets) -> None:
    """The reader closes its side, reads nothing, and exits while the writer waits for room."""
    writer = pair.start(2, """
        connection = listener.accept()[0]
        assert connection.recv(1) == b""
        try:
            while True: connection.sendall(bytes(65536))
        except OSError as error:
            result = type(error).__name__
    """)
    pair.run(1, """
        import socket, time
        link = socket.create_connection(("127.0.0.1", ports[2]))
        link.shutdown(socket.SHUT_WR)
        time.sleep(0.5)
        link.close()
    """)
    assert writer.result() in ("ConnectionResetError", "BrokenPipeError")


@pytest.mark.guards_data
def test_half_of_a_connection_carries_megabytes_to_a_slow_reader(pair: Puppets) -> None:
    pair.cluster.do("link", 1, 2, "--delay", "20ms")
    size = 20_000_000
    writer = pair.start(2, f"""
        connection = listener.accept()[0]
        assert connection.recv(1) == b""
        connection.sendall(bytes(range(256)) * ({size} // 256))
        connection.close()
    """)
    received = pair.run(1, """
        import hashlib, socket, time
        link = socket.create_connection(("127.0.0.1", ports[2]))
        link.shutdown(socket.SHUT_WR)
        count, digest = 0, hashlib.sha256()
        while data := link.recv(1 << 20):
            count += len(data)
            digest.update(data)
            time.sleep(0.001)
        result = [count, digest.hexdigest()]
    """)
    writer.result()
    expected = bytes(range(256)) * (size // 256)
    assert received == [len(expected), hashlib.sha256(expected).hexdigest()]


def test_nothing_is_left_of_a_thousand_connections(pair: Puppets) -> None:
    """Neither in the daemon nor in the wire process, whatever the programs do to their sockets."""
    cluster = pair.cluster
    pair.run(2, ECHO)
    daemon = cluster.status()["supervisor"]["pid"]
    wire = cluster.wire_process()

    def reconnect() -> None:
        pair.run(1, TALK + textwrap.dedent("""
            for count in range(1000):
                link = socket.socket()
                link.setblocking(False)
                link.connect_ex(here)
                # Half of them reset the connection at once.
                if count % 2: link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                link.close()
        """))
        eventually(lambda: pair.links() == 0, "all connections are closed")

    reconnect()
    before = [open_descriptors(pid) for pid in (daemon, wire)]
    reconnect()
    for pid, count in zip((daemon, wire), before):
        eventually(lambda: open_descriptors(pid) <= count, f"no more than {count} descriptors", 10)


def test_attempts_that_hang_are_forgotten_when_their_program_gives_up(pair: Puppets) -> None:
    """Programs dial again and again across a silent partition; the daemon must not run out of descriptors."""
    daemon = pair.cluster.status()["supervisor"]["pid"]
    pair.cluster.do("link", 1, 2, "--down", "--silent")
    hang = TALK + """
for _ in range({count}):
    with socket.socket() as link:
        link.setblocking(False)
        assert link.connect_ex(here) == errno.EINPROGRESS
"""
    pair.run(1, hang.format(count=1))
    before = open_descriptors(daemon)
    pair.run(1, hang.format(count=100))
    assert open_descriptors(daemon) <= before + 10


def test_more_connections_than_descriptors_are_closed_and_forgotten(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path / "mesh")
    try:
        pair = Puppets(cluster, open_files=64)
        pair.run(2, ECHO)
        pair.run(1, TALK + "for _ in range(45): kept.append(socket.create_connection(here))")
        eventually(lambda: "ulimit" in (cluster.directory / ".supervisor/daemon.log").read_text(), "the log says why")
        pair.run(1, "while kept: kept.pop().close()")
        eventually(lambda: pair.links() == 0, "all connections are closed")
        pair.run(1, TALK + "kept.append(socket.create_connection(here)); talk(kept[0])")
        eventually(lambda: pair.links() == 1, "new ones are observed")
    finally:
        cluster.close()
