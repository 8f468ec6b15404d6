"""Stores as people write them: the hunt adapts to their habits, or names what it needs."""

import json
import re
import select
import socket

import pytest

from hunted import ADD, AGAIN, KEYS, WRONG_FILE, request

FOLLOWERS = "unchecked: [followers]\n"
WRITES = ["0ms write v10 at node-2", "1ms write v11 at node-3"]


def only(notes, words):
    """Returns the one note that contains the words."""
    found = [note for note in notes if words in note]
    assert len(found) == 1, notes
    return found[0]


def advised_line(note):
    return re.search(r"add `(.*?)` to", note)[1]


def test_a_redirect_is_followed_to_a_node(store):
    store.runs("redirects")
    store.promises(more=FOLLOWERS)
    assert store.passes(*WRITES) == []

    store.runs("redirects", "loses")
    store.promises(settle="200ms")
    assert "v10, which node-1 had acknowledged" in store.finding(*WRITES)["steps"][-1]


def test_a_redirect_is_followed_nowhere_else(store):
    with socket.create_server(("127.0.0.1", 0)) as stranger:
        address = store.environment["ELSEWHERE"] = f"127.0.0.1:{stranger.getsockname()[1]}"
        store.runs("redirects")
        store.promises(more=FOLLOWERS)
        note = only(store.passes(*WRITES), "no reads")
        assert f"HTTP 307 to http://{address}/log/all, which is not a node of the cluster" in note
        assert select.select([stranger], [], [], 0)[0] == []


@pytest.mark.long
def test_the_advice_for_a_redirect_after_a_write_leads_on(store):
    source = (store.folder / "store.py").read_text()
    redirect = r'''status, location = (303, "Location: /log/all\r\n") if method == "PUT" else (status, "")'''
    store.write("store.py", re.sub(r"location = .*", lambda _: redirect, source))
    store.story("0ms write v1 at node-1", nodes=1)
    assert "add `yes: [303]` to `write`" in store.run(*AGAIN, code=WRONG_FILE).stderr
    store.promises(requests=request("write", "PUT /log/{value}", "yes: [303]") + request("read", "GET /log/all"))
    store.passes("0ms write v1 at node-1", nodes=1)


def test_followers_may_refuse_reads_and_writes_with_503(store):
    store.runs("only-leads")
    store.promises(more=FOLLOWERS)
    notes = store.passes(*WRITES, "2ms write v12 at leader")
    assert only(notes, "no reads").startswith("node-2 and node-3 serve no reads (HTTP 503 not the leader)")
    refusal = advised_line(only(notes, "a write at a follower fails (HTTP 503 not the leader)"))

    # With the advised line the writes go on to the leader, which alone shows that it loses them.
    store.runs("only-leads", "loses")
    store.promises(requests=request("write", "PUT /log/{value}", refusal) + request("read", "GET /log/all"), settle="200ms")
    assert "node-1 lacks v10, which node-1 had acknowledged" in store.finding(WRITES[0])["steps"][-1]


def test_equal_needs_nodes_that_answer_for_themselves(store):
    store.runs("redirects")
    store.promises("equal", settle="200ms")
    said = store.run("hunt", code=WRONG_FILE).stderr
    assert "only node-1 answers reads (the others redirect)" in said and "set `keep: acknowledged`" in said


def test_an_error_for_a_missing_key_is_no_silence(store):
    steps = ["0ms write v1 at node-2", "1ms read at node-3 key k2"]
    store.runs("fails-if-missing")
    store.promises("register", KEYS)
    missing = advised_line(only(store.passes(*steps), "a read of a missing key fails (HTTP 500 no such key)"))

    store.promises("register", request("write", "PUT /{key}/{value}") + request("read", "GET /{key}/last", missing))
    assert store.passes(*steps) == []


def test_an_error_for_a_key_that_was_written_is_a_breach(store):
    store.runs("fails-if-missing", "loses")
    store.promises("register", KEYS, settle="200ms")
    breach = store.finding("0ms write v10 at node-1 key k2")["steps"][-1]
    assert "node-1 has no value for k2 (HTTP 500 no such key), although v10 was acknowledged" in breach


def test_one_busy_answer_teaches_the_hunt_nothing(store):
    store.runs("stumbles", "fails-if-missing")
    store.promises(requests=KEYS, settle="200ms")
    notes = store.passes("0ms write v1 at node-1 and wait 10s for a leader", "1ms read at node-1 key k2", nodes=1)
    assert only(notes, "a write replaces the value before it") and only(notes, "a missing key fails (HTTP 500 no such key)")
    store.runs("stumbles")
    store.promises("register")
    assert store.passes("0ms read at node-1", nodes=1) == []


def test_writes_that_conflict_make_no_leader(store):
    store.runs("locks")
    report = store.run("hunt", "--seconds", 1, "--faults", "pause", "--clusters", 1, "--json", code=None).stdout
    assert json.loads(report)["shaken"]["leader_changes"] is None


def test_an_overwritten_value_is_not_lost(store):
    store.promises(requests=KEYS)
    notes = store.passes(*WRITES, "100ms write v12 at node-1")
    assert "keep: register" in only(notes, "a write replaces the value before it")

    store.runs("loses")
    store.promises(requests=KEYS, settle="200ms")
    assert "no node has v10" in store.finding(WRITES[0])["steps"][-1]


@pytest.mark.parametrize(
    ("mode", "answer", "error"),
    [
        ("fails", "HTTP 500 try later", "the last error in the node's log: ERROR: the disk is full"),
        ("crashes", ".+", "node-1 has crashed: .*RuntimeError: the journal is torn"),
    ],
    ids=["error", "crash"],
)
def test_a_failure_without_any_fault_is_named_with_request_answer_and_error(store, mode, answer, error):
    store.runs(mode)
    store.promises(settle="200ms")
    said = store.run("hunt", "--nodes", 1, "--allow-crashes", "--junit", "result.xml", code=WRONG_FILE).stderr
    assert "hunt.yaml:1: even without faults, no node acknowledges a write" in said
    assert re.search(rf"request: PUT http://localhost:\d+/log/v\d+\n( *node-1: {answer}\n)+ *{error}", said), said
    assert store.junit()["hunt"][0] == "error"
    assert not (store.folder / "hunt").exists()


@pytest.mark.parametrize(
    ("expression", "reason"),
    [
        (r"(v\d+?)", "+? is not supported"),
        (r"v\d+(?= )", "it uses syntax that is not supported"),
        (r"(?<!x)v\d+", "it uses syntax that is not supported"),
        (r"(v)\1", r"\1 is not supported"),
        (r"\p{L}\d+", r"\p is not supported"),
        (r"(v\d+", "Unmatched ("),
    ],
)
def test_an_expression_that_would_mean_something_else_is_refused(store, expression, reason):
    store.promises(requests=ADD + request("read", "GET /log/all", f"each: '{expression}'"))
    said = store.run("hunt", code=WRONG_FILE).stderr
    assert "hunt.yaml:2:" in said and f"`read.each` is not a valid regular expression: {reason}" in said, said


@pytest.mark.parametrize("end", [r"\r\n", r"\r$", "$"])
def test_an_expression_can_name_the_end_of_a_line_with_crlf(store, end):
    write = f"write: {{line: 'PUT /log/{{value}}', yes: '^200 \\d+{end}', timeout: 15s}}\n"
    read = f"read: {{line: GET /log/last, yes: '^(200|404)', each: '(?:200) (\\w+){end}', timeout: 15s}}\n"
    store.promises("register", write + read)
    store.passes("0ms write v1 at node-1", nodes=1)


def test_a_message_that_is_no_text_has_a_name(store):
    store.runs("mumbles", "loses")
    store.promises(settle="200ms")
    steps = store.finding("0ms hold for 1ms on 1 * from node-2", "100ms write v10 at node-2", "1s read at node-2")["steps"]
    assert any(re.fullmatch(r"node-2's message of \d+ bytes \(00 01 .*\) to node-1 is a moment late", step) for step in steps), steps


def test_no_signal_interrupts_a_sync_without_the_fault_disk(store):
    store.runs("syncs")
    store.story("0ms kill node-1 for 1ms", nodes=1)
    report = store.report(*AGAIN)
    assert (report["verdict"], report["crashes"]) == ("not_broken", [])
