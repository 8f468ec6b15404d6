"""Looking up, replaying and following transactions over HTTP. A node's port and the control socket behave alike."""

import http.client
import json
from contextlib import ExitStack

import pytest

from control import Control
from eventually import eventually
from feeds import PortRoutes, SocketRoutes, data_of, id_of, next_entries, next_event
from growing import fill, orders
from processes import anonymous_kib

pytestmark = pytest.mark.guards_data

EVENTS = {"Accept": "text/event-stream"}


@pytest.fixture(params=[PortRoutes, SocketRoutes], ids=["port", "socket"])
def routes_of(request, mesh):
    return lambda number: request.param(mesh, number)


@pytest.fixture
def routes(routes_of):
    return routes_of(1)


def send(cluster, transactions, node=1):
    cluster.do("send", "-", "--node", node, stdin="\n".join(map(json.dumps, transactions)))


class TestLookingUp:
    def test_a_transaction_is_returned_digit_for_digit(self, mesh, routes_of):
        text = '{"large":12345678901234567890,"price":1.50}'
        printed_id = mesh.do("send", text).strip()
        mesh.wait_until_converged()
        assert routes_of(3).get(f"/transactions/{printed_id}") == (200, f"{text}\n".encode())

    @pytest.mark.parametrize("text", ["0" * 64, "abc", "z" * 64])
    def test_an_unknown_id_is_not_found(self, routes, text):
        assert routes.get(f"/transactions/{text}")[0] == 404

    def test_the_daemon_finds_a_transaction_that_only_one_node_has(self, mesh):
        mesh.do("partition", "1,2", 3)
        send(mesh, orders(1), node=3)
        path = f"/transactions/{id_of({'order': 0})}"
        assert SocketRoutes(mesh, None).get(path)[0] == 200
        assert SocketRoutes(mesh, 1).refusal(path) == (404, "transaction_not_found")


class TestReplaying:
    def test_the_feed_has_the_pool_in_the_order_of_the_file(self, mesh, routes):
        fill(mesh, {1: orders(20_000)})
        entries = routes.feed()
        assert data_of(entries) == orders(20_000)
        assert [entry["id"] for entry in entries] == [id_of(data) for data in orders(20_000)]

    def test_an_empty_pool_has_an_empty_feed(self, routes):
        assert routes.feed() == []

    def test_pages_fit_together(self, mesh, routes):
        send(mesh, orders(1_000))
        read, cursor = [], ""
        while page := routes.feed(since=cursor, limit=300):
            assert len(page) == min(300, 1_000 - len(read))
            read += data_of(page)
            cursor = page[-1]["cursor"]
        assert read == orders(1_000)

    def test_the_largest_transactions_are_whole(self, mesh, routes):
        large = [{"text": letter * 65_000} for letter in "abcdefg"]
        send(mesh, large)
        assert data_of(routes.feed()) == large

    @pytest.mark.parametrize("query", [{"limit": -1}, {"limit": "many"}, {"follow": "perhaps"}])
    def test_an_invalid_query_is_refused(self, routes, query):
        assert routes.refusal("/feed", **query) == (400, "bad_request")

    def test_an_unknown_parameter_is_named(self, routes):
        with routes.open("/feed", after="x") as response:
            assert (response.status, response.headers["Ignored-Fields"]) == (200, "after")


class TestFollowing:
    def test_new_transactions_follow_the_stored_ones(self, mesh, routes):
        send(mesh, orders(2))
        with routes.open("/feed", follow="true") as feed:
            assert data_of(next_entries(feed, 2)) == orders(2)
            send(mesh, orders(2, 3), node=3)
            assert data_of(next_entries(feed, 1)) == orders(2, 3)

    def test_now_starts_with_the_next_transaction(self, mesh, routes):
        send(mesh, orders(2))
        with routes.open("/feed", since="now", follow="true", limit=1) as feed:
            start = feed.headers["Feed-Cursor"]
            send(mesh, orders(2, 4))
            assert json.loads(feed.read())["data"] == {"order": 2}
        assert data_of(routes.feed(since=start)) == orders(2, 4)

    def test_transactions_that_the_node_fetches_later_arrive_too(self, mesh, routes):
        mesh.do("partition", 1, "2,3")
        send(mesh, orders(500), node=2)
        with routes.open("/feed", since="now", follow="true") as feed:
            send(mesh, [{"own": 1}])
            mesh.do("heal")
            read = data_of(next_entries(feed, 501))
        assert read == mesh.pool(1) and read[0] == {"own": 1}

    def test_events_resume_after_the_last_id(self, mesh, routes):
        send(mesh, orders(3))
        with routes.open("/feed", EVENTS) as stream:
            assert stream.headers.get_content_type() == "text/event-stream"
            assert list(next_event(stream)) == ["id"]
            first = next_event(stream)
        assert json.loads(first["data"]) == {"cursor": first["id"], "id": id_of({"order": 0}), "data": {"order": 0}}
        # A browser comes back with its first URL.
        with routes.open("/feed", EVENTS | {"Last-Event-ID": first["id"]}, since="now") as stream:
            assert next_event(stream) == {"id": first["id"]}
            send(mesh, orders(3, 4))
            messages = [event for event in (next_event(stream) for _ in range(4)) if "event" not in event]
            assert [json.loads(event["data"])["data"] for event in messages] == orders(1, 4)

    @pytest.mark.parametrize("verb", ["stop", "kill"])
    def test_a_feed_does_not_look_complete_when_its_node_goes_away(self, mesh, routes, verb):
        with routes.open("/feed", follow="true") as feed:
            mesh.do(verb, 1)
            with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
                feed.read()


class TestCursors:
    @pytest.fixture
    def cursor(self, mesh, routes):
        """The cursor of node-1 after the third of five transactions."""
        send(mesh, orders(5))
        mesh.wait_until_converged()
        return routes.feed(limit=3)[-1]["cursor"]

    @pytest.mark.parametrize("steps", ["restart 1", "kill 1", "down --keep; up"])
    def test_a_cursor_survives_restarts(self, mesh, routes, cursor, steps):
        for step in steps.split(";"):
            mesh.do(*step.split())
        mesh.wait_until_converged()
        assert data_of(routes.feed(since=cursor)) == orders(3, 5)

    def test_another_node_refuses_it_although_its_order_is_the_same(self, routes_of, cursor):
        assert routes_of(2).refusal("/feed", since=cursor) == (409, "unknown_cursor")

    @pytest.mark.parametrize(
        "pool",
        [orders(2), orders(1, 5), [{"order": 1}, {"order": 0}, *orders(2, 5)], [{"order": 9}, *orders(1, 5)]],
        ids=["cut short", "first deleted", "reordered", "first changed"],
    )
    def test_a_changed_pool_refuses_it(self, mesh, routes, cursor, pool):
        mesh.do("stop", 2, 3)
        fill(mesh, {1: pool})
        assert routes.refusal("/feed", since=cursor) == (409, "unknown_cursor")

    @pytest.mark.parametrize("text", ["3", "yesterday", "f" * 16 + "-" + "f" * 16])
    def test_other_texts_are_refused(self, routes, text):
        assert routes.refusal("/feed", since=text) == (409, "unknown_cursor")

    def test_the_daemon_finds_the_node_of_a_cursor(self, mesh):
        send(mesh, orders(2), node=3)
        cursor = PortRoutes(mesh, 3).feed(limit=1)[0]["cursor"]
        with SocketRoutes(mesh, None).open("/feed", since=cursor) as feed:
            assert feed.headers["Feed-Node"] == "node-3"
            assert json.loads(feed.read())["data"] == {"order": 1}
        mesh.do("remove", 3)
        assert SocketRoutes(mesh, None).refusal("/feed", since=cursor) == (409, "unknown_cursor")


class TestManyAndSlowReaders:
    def test_readers_that_do_not_read_hold_up_nobody_and_miss_nothing(self, mesh, routes):
        padded = [{"order": number, "padding": "x" * 2_000} for number in range(10_000)]
        fill(mesh, {1: padded, 2: padded, 3: padded})
        servers = [mesh.node(1)["pid"], mesh.status()["supervisor"]["pid"]]
        before = sum(map(anonymous_kib, servers))
        with ExitStack() as stack:
            feeds = [stack.enter_context(routes.open("/feed", follow="true")) for _ in range(20)]
            send(mesh, orders(100))
            mesh.wait_until_converged()
            # Together, the readers are 400 MB behind.
            assert sum(map(anonymous_kib, servers)) - before < 20_000
            assert data_of(next_entries(feeds[-1], 10_100)) == padded + orders(100)

    def test_a_reader_beyond_the_limit_is_refused_and_writers_still_get_in(self, mesh, routes):
        limit = 128 if isinstance(routes, SocketRoutes) else 512
        with ExitStack() as stack:
            feeds = [stack.enter_context(routes.open("/feed", follow="true")) for _ in range(limit)]
            assert routes.refusal("/feed") == (503, "unavailable")
            assert f"{limit} clients are reading" in routes.get("/feed")[1].decode()
            send(mesh, orders(1))
            assert [data_of(next_entries(feed, 1)) for feed in feeds] == [orders(1)] * limit
        eventually(lambda: routes.get("/feed")[0] == 200, "the readers have left")


class TestTheControlSocket:
    def test_it_reads_from_a_private_node(self, mesh):
        send(mesh, orders(3))
        mesh.do("add", "--private")
        mesh.wait_until_converged()
        assert data_of(SocketRoutes(mesh, 4).feed()) == orders(3)

    def test_it_passes_over_nodes_that_do_not_run(self, mesh):
        send(mesh, orders(3))
        mesh.wait_until_converged()
        mesh.do("stop", 1)
        mesh.do("pause", 2)
        assert data_of(SocketRoutes(mesh, None).feed()) == orders(3)
        assert SocketRoutes(mesh, 1).refusal("/feed") == (503, "unavailable")
        assert SocketRoutes(mesh, 9).refusal("/feed") == (404, "node_not_found")

    def test_other_programs_cannot_be_asked(self, own_program):
        cluster = own_program("worker: {command: [python3, -m, http.server, -b, 127.0.0.1, '{{port}}']}\n", {})
        cluster.do("up", 1)
        with Control(cluster.directory) as control:
            status, answer = control.ask("GET", "/v1/feed")
        assert status == 409 and "only the built-in node" in answer["error"]["message"]


@pytest.mark.parametrize("path", ["/feed", f"/transactions/{'0' * 64}"])
@pytest.mark.parametrize("headers", [{"Origin": "http://other.example"}, {"Host": "other.example"}])
def test_foreign_origins_and_hosts_are_refused(mesh, path, headers):
    with PortRoutes(mesh, 1).open(path, headers) as response:
        assert response.status == 403
