"""Each promise notices its bugs, and accuses no right program.

`Store.finding` also checks each saved history with `hunt judge`.
"""

import pytest

from hunted import AGAIN, KEYS, REQUESTS, WRONG_FILE, request

WRITES = ["0ms write v1 at node-1", "1ms write v10 at node-2"]
SHAKEN = [
    *WRITES,
    "50ms cut node-3 for 100ms",
    "60ms write v11 at node-3",
    "200ms kill node-1 for 50ms",
    "210ms write v12 at node-2",
    "600ms write v13 at node-3",
]
RIVALS = ["0ms cas v1 from v0 at node-1", "0ms cas v2 from v0 at node-2"]


def accuse(store, mode, keep, *steps):
    """Returns the steps of the finding in a store with a bug."""
    store.runs(*mode.split())
    store.promises(keep, settle="200ms")
    story = store.finding(*steps)
    assert story["promise"] == keep, story
    return story["steps"]


@pytest.mark.parametrize("keep", REQUESTS)
def test_the_right_store_keeps_each_promise(store, keep):
    store.promises(keep)
    store.passes(*SHAKEN, *([*RIVALS, "220ms read at node-3"] if keep == "register" else []))


def test_a_value_that_nobody_wrote_is_a_breach(store):
    assert accuse(store, "invents", "acknowledged", *WRITES)[-1].endswith("node-1 has v500, which no client has written")


def test_a_refused_write_that_appears_is_a_breach(store):
    steps = accuse(store, "denies", "acknowledged", "0ms write v10 at node-1")
    assert "writes v10 to node-1, which refuses it" in steps[0]
    assert steps[-1].endswith("node-1 has v10, although its write was refused (node-1: HTTP 403 denied)")
    assert [(call["kind"], call["outcome"]) for call in store.witnesses()] == [("write", "refused"), ("read", "acknowledged")]


def test_a_refused_write_that_stays_away_is_none(store):
    store.runs("declines")
    store.passes(*WRITES)


def test_a_duplicate_is_a_breach(store):
    steps = accuse(store, "doubles", "acknowledged", *WRITES)
    assert steps[-1].endswith("node-1 has the value v10 twice, although that value was written only once")


def test_a_value_that_was_written_twice_may_be_there_twice(store):
    store.passes("0ms write v10 at node-1", "1ms write v10 at node-2")


def test_all_lost_writes_are_counted(store):
    steps = accuse(store, "loses", "acknowledged", *WRITES, "50ms write v11 at node-3", "100ms write v12 at node-1")
    assert "no node has v10, which node-2 had acknowledged; 3 of 4 acknowledged writes are missing" in steps[-1]
    assert store.history()["breach"]["values"] == ["v10", "v11", "v12"]


@pytest.mark.parametrize(
    ("keep", "requests", "breach"),
    [
        ("acknowledged", "", "no node has v20000"),
        ("acknowledged", KEYS, "no node has v20000"),
        ("register", "", "although v20000 had replaced it"),
        ("counter", "", "node-1 reports a count of 1, although the acknowledged increments add up to 2"),
    ],
    ids=["set", "keys", "register", "counter"],
)
def test_the_write_after_healing_has_to_be_found(store, keep, requests, breach):
    store.runs("drops")
    store.promises(keep, requests, settle="200ms")
    *_, write, last = store.finding("0ms kill node-1 for 1ms", nodes=1)["steps"]
    assert write.startswith("after the story, a client ") and breach in last, (write, last)


def test_equal_notices_a_log_that_all_nodes_show_twice(store):
    steps = accuse(store, "replays", "equal", "0ms kill node-1 for 1ms")
    assert steps[-1].endswith("node-1 has the value v0 twice, although that value was written only once, before the story's first step")


def test_another_order_breaks_ordered_but_not_equal(store):
    steps = accuse(store, "reverses", "ordered", "0ms write v10 at node-1")
    assert steps[-1].endswith("node-1 has v0 in place 1, where node-3 has v10")
    store.promises("equal")
    store.passes("0ms write v10 at node-1")


def test_a_lost_update_is_told_with_its_overlap(store):
    first, second, breach = accuse(store, "races", "register", *RIVALS)
    assert first == "a client changes the initial value to v1 at node-1, which acknowledges it"
    assert second.startswith("while the write of v1 is still in progress, another client changes the initial value to v2 at node-2")
    assert "replace the initial value, although" in breach
    assert sorted((call["kind"], call["from"], call["value"]) for call in store.witnesses()) == [
        ("cas", "v0", "v1"),
        ("cas", "v0", "v2"),
    ]


def test_a_stale_read_is_found_although_first_writes_were_left_open(store):
    assert accuse(store, "elects loses", "register", "0ms write v10 at node-1")[-1].endswith("although v10 had replaced it")
    history = store.history()
    assert len(history["earlier"]) > 1
    assert [call["value"] for call in history["after"] if call.get("witness")] == [history["initial"]]


def test_a_cas_that_compares_nothing_is_refused(store):
    store.promises("register", KEYS + request("cas", "PUT /{key}/{value}", 'body: "{from}"'))
    store.story(*RIVALS)
    said = store.run(*AGAIN, code=WRONG_FILE).stderr
    assert "hunt.yaml:3: even without faults, a compare-and-set (`cas`) succeeds although the key does not have the expected value" in said


@pytest.mark.parametrize(
    ("mode", "breach"),
    [
        ("loses", "node-1 reports a count of 2, although the acknowledged increments add up to 3"),
        ("doubles", "node-1 reports a count of 4, although the sum of all changes cannot be higher than 3"),
    ],
    ids=["too low", "too high"],
)
def test_a_counter_has_to_stay_within_its_increments(store, mode, breach):
    assert breach in accuse(store, mode, "counter", *WRITES)[-1]


def test_an_id_may_not_repeat(store):
    steps = accuse(store, "loses", "unique", "0ms write v10 at node-1", "1ms write v11 at node-1")
    assert steps[-1] == "the id 2 is given out twice: first by node-1, and later by node-1"
    assert [call["values"] for call in store.witnesses()] == [["2"], ["2"]]
