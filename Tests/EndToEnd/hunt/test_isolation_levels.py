"""The hunt finds the anomalies that an isolation level forbids, explains them, and spares those that it allows."""

import json
import re

import pytest

from hunted import AGAIN, BROKEN, UNKNOWN, WRONG_FILE

SKEW = "0ms txn read k1 append k2 at node-1 100 times", "0ms txn read k2 append k1 at node-1 100 times"
LOST_UPDATE = "0ms txn read k1 append k1 at node-1 100 times", "0ms txn read k1 append k1 at node-1 100 times"


@pytest.mark.parametrize("level", ["read-committed", "snapshot-isolation", "strict-serializable"])
def test_a_server_keeps_its_own_level(lists, level):
    lists(level).passes(*SKEW, "1ms txn random 1 at node-1 300 times", "2ms write v1 at node-1", "9ms pause node-1 for 9ms", nodes=1)


def test_a_lost_update_is_named_and_judged_again(lists):
    story = lists("read-committed", keep="serializable").finding(*LOST_UPDATE, nodes=1)
    assert re.fullmatch(r"lost update \(G-single\): .* satisfies only the weaker isolation level `read-committed`", story["steps"][-1])
    assert story["steps"][0] == "a client repeats a transaction at node-1: read k1, append k1"


@pytest.mark.long
def test_a_write_skew_without_faults_shrinks_to_its_transactions(lists):
    store = lists("snapshot-isolation", keep="serializable", more="faults: []\n")
    [story] = store.report("hunt", "--seed", 1, "--clusters", 2, code=BROKEN)["stories"]
    assert (story["anomaly"]["name"], story["anomaly"]["keeps"]) == ("write skew", "snapshot-isolation")
    steps = re.findall(r"^0ms (.*)", (store.folder / story["file"]).read_text(), re.MULTILINE)
    assert 2 <= len(steps) <= 4 and all(re.match("txn (read|append)", step) for step in steps), steps
    assert any(re.fullmatch(r"(\w) read k\d without v\d+, so \1 came before \w", step) for step in story["steps"])


def test_a_search_without_faults_says_so(lists):
    said = lists("strict-serializable", more="faults: []\n").run("hunt", "--seconds", 1, "--clusters", 1).stdout
    assert re.search(r"no promise broken .* with \d+ committed transactions", said) and "not checked: behaviour under faults" in said


def test_other_promises_need_a_fault(lists):
    said = lists("strict-serializable", keep="acknowledged", more="faults: []\n").run("hunt", code=WRONG_FILE).stderr
    assert "`faults` in hunt.yaml is empty" in said and "Name a fault" in said


def test_a_crash_that_takes_committed_transactions_is_found(lists):
    store = lists("strict-serializable", settle="100ms")
    store.story("0ms txn random 1 at node-1 20 times and wait", "1ms kill for 1ms", nodes=1)
    assert "This is called a lost append" in store.run(*AGAIN, code=BROKEN).stdout


@pytest.mark.parametrize(("steps", "fails", "reason"), [
    (["random 7"], "len(set(kinds)) > 1", "both a read and an append. The first of them failed with the error `too long`"),
    (["random 7"], "kinds.count('r') > 1", "two reads. The first of them failed with the error `too long`"),
    (["read k1 append k2", "append k1 read k2"], "kinds == ['append', 'r']", 'did not acknowledge any of the transactions of the form "append k1, read k2". The first of them failed with the error `too long`'),
])
def test_transactions_that_never_commit_leave_no_verdict(lists, steps, fails, reason):
    code = f"kinds = [step[0] for step in request['steps']]\nif {fails}: answer = dict(outcome='unknown', answer='too long')"
    store = lists("strict-serializable", code=code)
    store.story(*(f"0ms txn {step} at node-1 40 times" for step in steps), nodes=1)
    assert reason in store.run(*AGAIN, code=UNKNOWN).stderr


def test_a_story_without_a_verdict_is_not_hidden_by_others(lists):
    store = lists("strict-serializable", code="if request['steps'][1:]: answer = dict(outcome='unknown')")
    for number, steps in enumerate(["append k1", "read k1 append k2", "append k1"], 1):
        store.story(f"0ms txn {steps} at node-1 5 times", nodes=1, number=number)
    result = store.run(*AGAIN, "--junit", "result.xml", code=UNKNOWN)
    assert [line[0] for line in result.stdout.splitlines() if "no promise broken" in line] == ["✓", "?", "✓"]
    assert "(in hunt/2.story)" in result.stderr
    assert (result.stdout + result.stderr).count("it could not check") == 1
    assert [name for name, (outcome, _) in store.junit().items() if outcome == "error"] == ["hunt/2.story"]


def test_lost_answers_do_not_void_a_story(lists):
    store = lists("strict-serializable", code="if len(request['steps']) == 2: answer = dict(outcome='unknown')")
    steps = "append k1 append k2 at node-1 5 times", "read k1 append k2 at node-1", "read k1 append k2 append k3 at node-1"
    store.passes(*(f"0ms txn {step}" for step in steps), nodes=1)


def test_transactions_need_a_level(store):
    store.story(*SKEW)
    assert "has a `txn` step, but the hunt sends transactions only if `keep` in hunt.yaml is an isolation level" in store.run(*AGAIN, code=WRONG_FILE).stderr


def events(*rows):
    return [{"process": process, "type": kind, "value": value} for process, kind, value in rows]


STALE = events(
    (0, "invoke", [["append", 1, 5]]), (0, "ok", [["append", 1, 5]]), ("nemesis", "info", "partition"),
    (1, "invoke", [["r", 1, None]]), (1, "ok", [["r", 1, None]]),
)


@pytest.mark.parametrize("text", [json.dumps(STALE, indent=1), "\r\n".join(map(json.dumps, STALE))], ids=["array", "lines"])
def test_a_history_of_jepsen_is_judged(store, text):
    store.write("h.json", text)
    store.run("hunt", "judge", "h.json", "--keep", "serializable")
    said = store.run("hunt", "judge", "h.json", "--keep", "strict-serializable", code=BROKEN).stdout
    assert "stale read (G-single-realtime)" in said and "3 to 4: transaction B commits: read key 1 = []" in said
    assert "needs an isolation level" in store.run("hunt", "judge", "h.json", code=WRONG_FILE).stderr


@pytest.mark.parametrize(("row", "problem"), [
    ((0, "done", []), "[1].type: expected `invoke`, `ok`, `fail` or `info`"),
    ((0, "ok", [["w", 1, 5]]), "[1].value: expected a list of steps"),
    ((0, "ok", [["append", 1, 6]]), "[1].value: expected the same steps as in the preceding `invoke` event of process 0"),
    ((1, "ok", []), "[1].type: expected `invoke`. This event ends a transaction of process 1"),
])
def test_a_wrong_event_is_named(store, row, problem):
    store.write("h.json", json.dumps(STALE[:1] + events(row)))
    assert problem in store.run("hunt", "judge", "h.json", "--keep", "serializable", code=WRONG_FILE).stderr


def test_times_that_contradict_the_order_of_the_events_accuse_nobody(store):
    store.write("h.json", json.dumps([event | {"time": time} for event, time in zip(STALE, [10, 40, 0, 20, 30], strict=True)]))
    said = store.run("hunt", "judge", "h.json", "--keep", "strict-serializable", code=UNKNOWN).stdout
    assert "event 3 has an earlier `time` than an event before it" in said


@pytest.mark.parametrize(("found", "code", "words"), [([5], BROKEN, "is refused (timeout)"), ([], UNKNOWN, "no append is known")])
def test_a_history_whose_only_append_has_failed(store, found, code, words):
    failure, answer = STALE[1] | {"type": "fail", "error": "timeout"}, STALE[4] | {"value": [["r", 1, found]]}
    store.write("h.json", json.dumps([STALE[0], failure, STALE[3], answer]))
    assert words in store.run("hunt", "judge", "h.json", "--keep", "serializable", code=code).stdout


@pytest.mark.parametrize(("count", "code"), [(9, 0), (10, UNKNOWN)])
def test_a_history_whose_longer_transactions_all_fail(store, count, code):
    failures = [{"type": "fail", "value": [["r", 2, None], ["append", 2, value]]} for value in range(count)]
    store.write("h.json", json.dumps([STALE[1], STALE[4], *failures]))
    said = store.run("hunt", "judge", "h.json", "--keep", "serializable", code=code).stdout
    assert ("an append and at least one more step" in said) == (code == UNKNOWN)


def test_a_history_without_invocations_says_nothing_about_time(store):
    store.write("h.json", json.dumps([event for event in STALE if event["type"] == "ok"]))
    store.run("hunt", "judge", "h.json", "--keep", "serializable")
    assert "lacks the `invoke` events" in store.run("hunt", "judge", "h.json", "--keep", "strict-serializable", code=UNKNOWN).stdout
