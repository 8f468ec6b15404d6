"""Readers that want the last transactions or those with certain values, and the notices that they get."""

import json
import random
import socket

import pytest

from eventually import eventually
from feeds import Follower, PortRoutes, SocketRoutes, data_of, next_entries, next_event
from growing import fill, orders
from peers import dial

pytestmark = pytest.mark.guards_data

EVENTS = {"Accept": "text/event-stream"}
# Several pieces of the feed, with a few rare values at its beginning.
POOL = [data | {"kind": "rare" if data["order"] < 3 else data["order"] % 7} for data in orders(6_000)]


@pytest.fixture
def node(cluster):
    cluster.do("up", 1)
    return cluster


@pytest.fixture(params=[PortRoutes, SocketRoutes], ids=["port", "socket"])
def routes(request, node):
    return request.param(node, 1)


def transactions(entries):
    return [entry["data"] for entry in entries if "data" in entry]


def subscribe(client, **data):
    """Returns the messages up to the notice that the client has caught up."""
    client.send(json.dumps({"type": "SUBSCRIBE", "data": data}))
    received = [json.loads(client.recv(20))]
    while received[-1]["type"] not in ("CAUGHT_UP", "ERROR"):
        received.append(json.loads(client.recv(20)))
    return received


def test_every_way_to_read_selects_the_same(node):
    fill(node, {1: POOL})
    draw = random.Random(1)
    for match in [{}, {"kind": 3}, {"kind": "rare"}, {"kind": 3.0, "order": 10}, {"kind": "3"}, {"absent": None}]:
        for last in [None, 0, 1, 5, 2_000, 10**6]:
            wanted = [data for data in POOL if match.items() <= data.items()]
            wanted = wanted if last is None else wanted[max(0, len(wanted) - last) :]
            selection = {"match": json.dumps(match)} | ({} if last is None else {"last": last})
            limit = draw.choice([0, 1, 700, 10**6])
            for routes in PortRoutes(node, 1), SocketRoutes(node, None):
                assert transactions(routes.feed(limit=limit, **selection)) == wanted[:limit], (selection, limit)
            with dial(node.address(1)) as client:
                received = subscribe(client, match=match, last=last)
            assert [message["data"] for message in received if message["type"] == "TRANSACTION"] == wanted
            printed = node.do("transactions", "--match", selection["match"], "-n", "all" if last is None else last)
            assert [json.loads(line) for line in printed.splitlines()] == wanted


def test_a_cursor_overrides_last(node, routes):
    fill(node, {1: orders(10)})
    cursor = routes.feed(limit=2)[-1]["cursor"]
    assert data_of(routes.feed(since=cursor, last=3)) == orders(2, 10)
    assert data_of(routes.feed(since="", last=3)) == orders(7, 10)


@pytest.mark.parametrize("query", [{"last": -1}, {"match": "kind=3"}, {"match": "[]"}, {"match": '{"a":1e999}'}])
def test_an_invalid_selection_is_refused(routes, query):
    assert routes.refusal("/feed", **query) == (400, "bad_request")


def test_a_filter_that_matches_nothing_still_advances_the_cursor(node, routes):
    fill(node, {1: POOL})
    end = routes.feed(last=1)[0]["cursor"]
    assert routes.feed(match='{"kind":"none"}')[-1] == {"cursor": end}
    with routes.open("/feed", match='{"kind":"none"}', since=end, follow="true") as feed, dial(node.address(1)) as client:
        subscribe(client, match={"kind": "none"}, since=end)
        node.do("send", "{}")
        end = routes.feed(last=1)[0]["cursor"]
        assert next_entries(feed, 1) == [{"cursor": end}]
        assert json.loads(client.recv(20)) == {"type": "CURSOR", "cursor": end, "data": {}}


def test_a_follower_is_told_once_that_it_has_caught_up(node, routes):
    fill(node, {1: orders(2)})
    with routes.open("/feed", follow="true", caught_up="true") as lines, routes.open("/feed", EVENTS) as events:
        *stored, notice = next_entries(lines, 3)
        cursor = stored[-1]["cursor"]
        assert notice == {"cursor": cursor, "caught_up": True}
        assert [next_event(events) for _ in range(4)][-1] == {"event": "caught_up", "id": cursor, "data": f'{{"cursor":"{cursor}"}}'}
        for data in orders(2, 4):
            node.do("send", json.dumps(data))
        assert data_of(next_entries(lines, 2)) == orders(2, 4)


def test_the_answer_to_subscribe_has_a_cursor_and_names_unknown_fields(node):
    node.do("send", "{}")
    with dial(node.address(1)) as client:
        [notice] = subscribe(client, since="now", mach={"a": 1})
        assert notice == {"type": "CAUGHT_UP", "cursor": PortRoutes(node, 1).feed()[0]["cursor"], "data": {"ignored_fields": ["mach"]}}
        assert subscribe(client, last="many")[0]["data"]["code"] == "malformed_message"


@pytest.mark.parametrize(("query", "first"), [({"since": "now"}, 1), ({"last": 1}, 2)])
def test_an_event_source_is_told_that_the_feed_has_started_anew(node, routes, query, first):
    fill(node, {1: orders(1)})
    cursor = routes.feed()[0]["cursor"]
    node.down()
    node.do("up", 1)
    fill(node, {1: orders(1, 3)})
    with routes.open("/feed", EVENTS | {"Last-Event-ID": cursor}, **query) as events:
        reset = next_event(events)
        assert (events.status, reset["event"], json.loads(reset["data"])["code"]) == (200, "reset", "unknown_cursor")
        assert json.loads(next_event(events)["data"])["data"] == {"order": first}


def test_no_line_has_a_character_at_which_python_would_split_it(node, routes):
    data = {"text": "a\u2028b\u2029c\x85d \u20ac\xa0"}
    node.do("send", json.dumps(data, ensure_ascii=False))
    [line] = routes.get("/feed")[1].decode().splitlines()
    assert json.loads(line)["data"] == data


@pytest.mark.parametrize("path", ["/feed", "/transactions"])
def test_a_client_that_ends_its_output_gets_the_whole_answer(node, path):
    fill(node, {1: orders(50_000)})
    with socket.create_connection(("localhost", node.port(1)), 20) as client:
        client.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
        client.shutdown(socket.SHUT_WR)
        with client.makefile("rb") as answer:
            assert answer.read().count(b'"order"') == 50_000


def test_the_system_probes_a_silent_follower(node):
    with PortRoutes(node, 1).open("/feed", follow="true"):
        rows = [line.split() for name in ("tcp", "tcp6") for line in open(f"/proc/net/{name}").readlines()[1:]]
    # State 01 is an open connection, and timer 02 is keep-alive.
    assert [row[5][:2] for row in rows if row[1].endswith(f":{node.port(1):04X}") and row[3] == "01"] in (["01"], ["02"])


def test_following_fails_at_down_if_another_node_has_more(cluster):
    cluster.do("up", 2)
    cluster.do("partition", 1, 2)
    cluster.do("send", '{"at":1}', "--node", 1)
    with Follower(cluster.command("transactions", "-f")) as follower:
        follower.wait_for(1)
        cluster.do("send", '{"at":2}', "--node", 2)
        cluster.down()
        eventually(lambda: follower.process.poll() is not None, "the command ends")
        assert follower.process.returncode != 0 and "may lack" in follower.errors()
