"""Stories that name an order: races, and steps that wait for a message or a leader."""

import json
import shutil
import sys

import pytest

from cluster import SUPPORT
from hunted import AGAIN, BROKEN, LOG, UNKNOWN, Store

ELECTION = "0ms race without leader for 30s on"
RACES = {
    "forgets-vote": f"{ELECTION} 1 VOTE then first to other-1 other-2 then restart other-2 then second to leader other-2",
    "counts-retries": f"{ELECTION} 2 VOTE then first to other-1 then second to leader",
    "votes-twice": f"{ELECTION} 1 VOTE then first to other-1 second then second to first other-2 leader",
}

pytestmark = pytest.mark.timeout(300)


@pytest.fixture
def raft(folder):
    """A Raft whose timeouts are so long that a busy machine does not change the order of its elections."""
    raft = Store(folder)
    shutil.copytree(SUPPORT / "programs/raft", folder, dirs_exist_ok=True)
    raft.write("cluster.yaml", (folder / "cluster.yaml").read_text().replace("python3", json.dumps(sys.executable)))
    raft.write("hunt.yaml", (folder / "hunt.yaml").read_text().replace("settle: 3s", "settle: 30s"))
    raft.environment["PACE"] = "15"
    return raft


@pytest.mark.parametrize("bug", [bug if bug == "forgets-vote" else pytest.param(bug, marks=pytest.mark.long) for bug in RACES])
def test_a_race_brings_two_leaders(raft, bug):
    raft.environment["BUG"] = bug
    raft.story("rounds 2", RACES[bug], nodes=5)
    [story] = raft.report("hunt", "again", "--times", 2, code=BROKEN)["stories"]
    assert story["promise"] == "one_sender"
    assert "of 2, all VOTE messages are held, and so is everything from the leader node-" in story["steps"][0]
    assert ("is killed, and starts again" in " ".join(story["steps"])) == (bug == "forgets-vote")
    race = next(fault for fault in raft.history()["faults"] if fault["kind"] == "race")
    assert {move["name"] for move in race["passed"]} == {"VOTE"} and race["held"]


def test_a_right_program_survives_the_order(raft):
    raft.story(RACES["forgets-vote"], nodes=5)
    result = raft.run("hunt", "again", "--times", 2)
    assert "✓ hunt/1.story: no promise broken in 2 runs" in result.stdout


def test_a_race_whose_moves_never_happen_says_so(store):
    store.story("0ms race for 200ms on 1 NEVER then first to second", "1ms write v1 at node-1")
    assert "? hunt/1.story" in store.run(*AGAIN, code=UNKNOWN).stdout


def test_a_cut_lasts_until_there_is_a_new_leader(raft):
    # The promise is one that Raft does not make, so that the life is saved.
    raft.write("hunt.yaml", (raft.folder / "hunt.yaml").read_text().replace("per: term", "per: type"))
    raft.story("0ms cut leader for 5ms", "1ms write v1 at follower-1 and wait 60s for a new leader", "2ms read at former-leader", nodes=5)
    raft.run(*AGAIN, code=BROKEN)
    history = raft.history()
    [cut], write, read = history["faults"], *history["calls"][-2:]
    assert (write["outcome"], read["node"]) == ("acknowledged", cut["nodes"][0])
    assert write["node"] != read["node"] and write["ended"] < cut["ended"]


def test_a_step_waits_for_the_message_of_a_fault(raft):
    raft.write("hunt.yaml", (raft.folder / "hunt.yaml").read_text().replace("per: term", "per: type"))
    steps = "0ms kill leader for 1ms", "2ms hold for 500ms on 1 VOTE and wait 60s", "3ms read at node-1"
    raft.story(*steps, "600ms cut leader for 5ms", "601ms write v1 at follower-1 and wait 60s for a new leader", nodes=5)
    raft.run(*AGAIN, code=BROKEN)
    history = raft.history()
    hold = next(fault for fault in history["faults"] if fault["kind"] == "hold")
    assert hold["began"] < history["calls"][0]["began"] < hold["ended"]


def test_a_story_is_played_to_its_end_when_a_race_restarts_a_dead_node(store):
    steps = "0ms kill node-1 for 300ms", "5ms race for 100ms on 1 VOTE then restart other-1", "5ms hold for 10ms on 1 NEVER and wait 50ms"
    # Only a breach saves the history, so the judge objects to the story's last write.
    store.promises("""[sh, -c, '! grep -q v77 "$HUNT_HISTORY"']""", requests=LOG, settle="100ms")
    store.story(*steps, "400ms write v77 at node-2 and wait")
    store.run(*AGAIN, code=BROKEN)
    history = store.history()
    [last] = [call for call in history["calls"] if call.get("value") == "v77"]
    assert last["outcome"] == "acknowledged"
    assert {"kill", "race"} <= {fault["kind"] for fault in history["faults"] if fault["ended"] < last["began"]}


def test_a_value_that_the_old_leader_has_acknowledged_is_not_sent_again(store):
    store.runs("redirects", "loses")
    store.promises(settle="1s")
    store.finding("0ms write v10 at leader and wait", "1ms write v1 at follower-1 and wait 2s for a new leader")
    values = [call["value"] for call in store.history()["calls"] if call["outcome"] == "acknowledged"]
    assert values[:2] == ["v10", "v1"] and len(values) > 2 and len(set(values)) == len(values)
