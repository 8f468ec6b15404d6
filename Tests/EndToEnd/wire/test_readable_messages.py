"""What `messages` shows of datagrams, of JSON behind a length, of RESP and of other bytes."""

from __future__ import annotations

import json
import shutil

import pytest

from eventually import eventually
from hosts import only_loopback, running

#: By name: what puts a length before a text.
LENGTHS = {
    "2 bytes": lambda text: len(text).to_bytes(2, "big") + text,
    "4 bytes": lambda text: len(text).to_bytes(4, "big") + text,
    "4 bytes, little-endian": lambda text: len(text).to_bytes(4, "little") + text,
    "8 bytes": lambda text: len(text).to_bytes(8, "big") + text,
    "digits": lambda text: b"%010d" % len(text) + text,
}


@pytest.fixture(scope="module")
def two(tmp_path_factory):
    with running(tmp_path_factory.mktemp("readable"), 2) as hosts:
        yield hosts


class Watched:
    """Two nodes, and the messages since this object was made."""

    def __init__(self, hosts):
        self.hosts, self.do = hosts, hosts.do
        self.one, self.two = hosts
        self._seen = len(hosts.messages())
        self._is_connected = False

    def messages(self, count):
        return eventually(lambda: len(new := self.hosts.messages()[self._seen :]) >= count and new, f"{count} messages")

    def connect(self):
        port = self.two("listener = socket.create_server(('127.0.0.1', 0)); listener.getsockname()[1]")
        self.one(f"link = socket.create_connection(('127.0.0.1', {port})); link.setsockopt(6, socket.TCP_NODELAY, 1)")
        self.two("link = listener.accept()[0]; link.settimeout(TIMEOUT); stream = link.makefile('rb')")
        self._is_connected = True

    def disconnect(self):
        """Closes the connection, so that an unfinished message is reported before the next test."""
        if self._is_connected:
            self.one("link.close()")
            assert self.two("stream.read().hex()") == ""

    def transfer(self, sent, arriving=None):
        """Has node-1 write bytes, and asserts what node-2 reads."""
        arriving = sent if arriving is None else arriving
        self.one(f"link.sendall({sent})")
        assert self.two(f"stream.read({len(arriving)}).hex()") == arriving.hex()


@pytest.fixture
def watched(two):
    watched = Watched(two.reset())
    yield watched
    watched.disconnect()


def typed(kind, data=0):
    return json.dumps({"type": kind, "data": data}).encode()


@pytest.mark.parametrize("length", LENGTHS)
@pytest.mark.guards_data
def test_json_behind_a_length_is_shown_and_dropped_by_type(watched, length):
    frame = LENGTHS[length]
    texts = [typed("VOTE"), typed("APPEND", "é\n}" * 100), typed("VOTE", 2)]
    watched.connect()
    watched.transfer(b"".join(map(frame, texts)))
    shown = [(message["type"], message["text"]) for message in watched.messages(3)]
    assert shown == [(json.loads(text)["type"], text.decode()) for text in texts]
    watched.do("link 1 2 --drop APPEND")
    watched.transfer(b"".join(map(frame, texts)), frame(texts[0]) + frame(texts[2]))


def test_a_length_that_is_written_before_its_text_is_understood(watched):
    watched.connect()
    text = typed("VOTE")
    watched.one(f"link.sendall({len(text).to_bytes(4, 'big')})")
    watched.transfer(text, len(text).to_bytes(4, "big") + text)
    watched.transfer(LENGTHS["4 bytes"](text))
    assert [message["type"] for message in watched.messages(2)][-1] == "VOTE"


@pytest.mark.parametrize(
    "rest", [b"\0\0\0\5hello", b"\xff\xff\xff\xff{", b"\0\0\0\0\0\0\0\0"], ids=["no JSON", "huge length", "empty"]
)
@pytest.mark.guards_data
def test_a_stream_that_stops_being_json_behind_a_length_arrives_unchanged(watched, rest):
    watched.connect()
    watched.transfer(LENGTHS["4 bytes"](typed("VOTE")))
    watched.transfer(rest)


@pytest.mark.parametrize("start", [b"\0\0\1\0{", b"\0\0", b"*2\r\n$3\r\nGE", b"12"])
@pytest.mark.guards_data
def test_bytes_that_only_begin_like_a_message_arrive(watched, start):
    watched.connect()
    watched.transfer(start)


def test_other_bytes_are_shown_by_their_size_and_beginning(watched):
    data = bytes(range(0xF0, 0x100)) + bytes(84)
    watched.connect()
    watched.transfer(data)
    watched.one(f"inbox.sendto({data}, {watched.two.address})")
    shown = [(m["bytes"], m["text"], m["hex"].replace(" ", ""), m.get("datagram")) for m in watched.messages(2)]
    assert shown == [(100, None, data[:16].hex(), None), (100, None, data[:16].hex(), True)]
    assert "f0f1f2" in watched.do("messages -n 1").replace(" ", "")


def test_datagrams_show_what_a_fault_has_done_to_them(watched):
    marks = {"--loss": "lost", "--duplicate": "duplicated", "--reorder": "reordered"}
    for option in marks:
        watched.do(f"link 1 2 {option} 100%")
        watched.one.send(watched.two, typed("PING").decode())
    watched.do("heal")
    assert len(watched.two.rest_from(watched.one)) == 3
    for message, mark in zip(watched.messages(4), marks.values()):
        assert (message["from"], message["to"], message["type"], message["datagram"]) == ("node-1", "node-2", "PING", True)
        assert [name for name in marks.values() if message.get(name)] == [mark]


def test_a_datagram_cannot_command_the_terminal(watched):
    watched.one.send(watched.two, "\x1b[2Jtext", typed("\x1b[2J").decode())
    watched.messages(2)
    assert "\x1b" not in watched.do("messages -n 2")


@pytest.mark.skipif(shutil.which("redis-server") is None, reason="redis-server is not installed")
def test_redis_with_its_stock_port_replicates_in_commands_that_can_be_read(cluster):
    start = "exec redis-server --repl-diskless-sync-delay 0 $([ $NAME = node-1 ] || echo --replicaof node-1 6379)"
    worker = {"command": ["sh", "-c", f"{start} --protected-mode no"], "port": 6379, "env": {"NAME": "{{name}}"}}
    with (cluster.directory / "cluster.yaml").open("a") as config:
        config.write(f"template: none\nhosts: separate\nworker: {json.dumps(worker)}\nstop: {{signal: KILL}}\n")

    def redis(number, words):
        return cluster.do("exec", number, "redis-cli", *words.split()).strip()

    with only_loopback():
        cluster.do("up", 2)
        eventually(lambda: "master_link_status:up" in redis(2, "info replication"), "the replica has synchronised")
        assert f"ip={cluster.node(2)['host']},port=6379" in redis(1, "info replication")
        cluster.do("messages")
        redis(1, "set greeting hello")
        eventually(lambda: redis(2, "get greeting") == "hello", "the replica has the key")
        line = eventually(lambda: cluster.do("messages", "--json", "--grep", "greeting"), "the command is shown")
        message = json.loads(line)
        assert (message["from"], message["type"].upper()) == ("node-1", "SET")
        assert message["text"].lower() == "set greeting hello"
        cluster.do("partition", 1, 2)
        eventually(lambda: "master_link_status:down" in redis(2, "info replication"), "the replica misses its master")
