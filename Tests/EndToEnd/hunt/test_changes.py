"""Nodes that join, leave, lose their folder and change their version during a hunt."""

import json
import re
import shutil

import pytest

from hunted import AGAIN, BROKEN, UNKNOWN, WRONG_FILE, WRONG_USAGE
from servers import CHANGING

OLD = "version old: perl ../node.pl --old"
#: Two lives in one cluster show that a reset undoes the changes.
TWICE = ["hunt", "again", "--times", 2, "--clusters", 1]


def write(number, node, at=None):
    return f"{at or number * 100}ms write v{number} at {node} and wait"


def use(store, program, bug="", hooks=None):
    """A right program gets a long `settle`, for a busy machine."""
    shutil.copytree(CHANGING[program], store.folder, dirs_exist_ok=True)
    store.environment["BUG"] = bug
    if not bug:
        store.write("hunt.yaml", re.sub("settle: .*", "settle: 20s", (store.folder / "hunt.yaml").read_text()))
    if hooks:
        commands = {name: ["sh", "-ec", script] for name, script in hooks.items()}
        store.write("cluster.yaml", (store.folder / "cluster.yaml").read_text() + f"hooks: {json.dumps(commands)}\n")


@pytest.mark.parametrize(
    "program, bug, steps, told",
    [
        ("gossip", "keeps-cursor", ["500ms wipe node-2"], "node-2 is killed, and returns with an empty folder"),
        ("counter", "fences-all", [write(1, "node-3"), "150ms leave node-3", write(2, "node-1")], "node-3 has left"),
        (
            "gossip",
            "renames-field",
            [OLD, "0ms upgrade node-1", write(1, "node-1")],
            "node-1 is stopped and upgraded; now node-2 and node-3 have the old version",
        ),
        (
            "counter",
            "no-way-back",
            [OLD, "0ms upgrade node-1", write(1, "node-1"), "150ms downgrade node-1"],
            "all nodes run the old version",
        ),
    ],
)
def test_a_story_breaks_the_wrong_program_and_not_the_right_one(store, program, bug, steps, told):
    use(store, program, bug)
    store.story(*steps)
    assert told in store.report(*AGAIN, code=BROKEN)["stories"][0]["steps"]
    use(store, program)
    assert store.report(*TWICE)["verdict"] == "not_broken"


def test_hooks_run_until_they_succeed_and_founders_keep_their_ids(store, tmp_path):
    note = f"[ -e tried-$h ] || {{ touch tried-$h; exit 1; }}; echo $h {{{{name}}}} {{{{id}}}} $(cat key) >> {tmp_path}/notes"
    hooks = {name: f"h={name}; {note}" for name in ("adding", "added", "removed")}
    use(store, "gossip", hooks={"init": "echo id$$ | tee key", **hooks})
    store.allow(tmp_path)
    store.story("0ms join", write(1, "newcomer"), "300ms wipe node-1", "400ms leave node-1")
    assert store.report(*TWICE)["verdict"] == "not_broken"
    notes = [line.split() for line in (tmp_path / "notes").read_text().splitlines()]
    assert [line[:2] for line in notes] == [["adding", "node-4"], ["added", "node-4"], ["removed", "node-1"]] * 2
    assert all(identity == key for _, _, identity, key in notes)
    assert notes[2] == notes[5] and notes[0] != notes[3]


def test_a_newcomer_has_to_hold_what_was_written_before(store):
    use(store, "gossip", "none")
    alone = 'overrides: {node-4: {env: {OTHERS: ""}}}\n'
    store.write("cluster.yaml", (store.folder / "cluster.yaml").read_text() + alone)
    assert "node-4 lacks v1" in store.finding(write(1, "node-1"), "200ms join")["steps"][-1]
    assert store.finding("0ms join")["steps"][-1].endswith("node-4 lacks v0, which was written before it joined")


@pytest.mark.parametrize("removal", ["leave", "wipe"])
def test_what_only_the_removed_node_had_may_be_lost(store, removal):
    use(store, "gossip")
    notes = store.passes("0ms cut node-3 for 300ms", write(1, "node-3"), f"101ms {removal} node-3")
    assert "allowed to be lost: 1 write that may have existed only on removed or wiped nodes" in notes


def test_a_story_that_loses_most_writes_with_an_excuse_has_no_verdict(store):
    use(store, "gossip")
    store.story("0ms cut node-3 for 300ms", write(1, "node-3"), write(2, "node-3"), "201ms leave node-3")
    [reason] = store.report(*AGAIN, code=UNKNOWN)["reasons"]
    assert "most acknowledged writes are gone" in reason


def test_a_hook_that_succeeds_has_to_hand_over(store):
    use(store, "gossip", "none", hooks={"removed": "true"})
    program = (store.folder / "node.pl").read_text()
    store.write("node.pl", program.replace("my @batch = @values", "my @batch = grep { $_ ne 'v10' } @values"))
    assert "no node has v10, which node-3 had acknowledged" in store.finding(write(10, "node-3", at=1), "2ms leave node-3")["steps"][-1]


@pytest.mark.parametrize("removal", ["leave", "wipe"])
def test_a_removal_does_not_excuse_what_was_lost_before(store, removal):
    store.runs("loses")
    store.promises(settle="200ms")
    assert "no node has v10" in store.finding(write(10, "node-3", at=1), f"2ms {removal} node-3")["steps"][-1]


def test_a_leave_must_not_erase_what_the_others_had(store):
    use(store, "gossip", "none", hooks={"removed": "touch ../erased"})
    store.write("node.pl", (store.folder / "node.pl").read_text().replace('"ok @values\\n"', '-e "../erased" ? "ok\\n" : "ok @values\\n"'))
    assert "has lost v0" in store.finding("0ms leave node-3")["steps"][-1]


def test_a_node_that_exits_when_it_is_removed_has_not_crashed(store):
    use(store, "gossip", hooks={"removed": "pid=$(cat pid); kill $pid; while kill -0 $pid; do :; done"})
    store.write("node.pl", 'system "echo $$ > pid";\n' + (store.folder / "node.pl").read_text())
    store.write("hunt.yaml", (store.folder / "hunt.yaml").read_text() + "never: [{crash: true}]\n")
    store.passes("0ms leave node-3")


def test_the_majority_is_never_taken_away(store):
    use(store, "gossip")
    store.story("0ms wipe node-1", "10ms leave node-2")
    assert "would have left the cluster without a majority" in store.report(*AGAIN, code=UNKNOWN)["reasons"][0]


def test_no_node_leaves_private_nodes_alone(store):
    store.write("cluster.yaml", "overrides: {node-2: {public: false}, node-3: {public: false}}\n")
    (store.folder / "hunt.yaml").unlink()
    store.story("0ms leave node-1")
    assert "could remove the last public node" in store.run(*AGAIN, code=WRONG_FILE).stderr


def test_a_crash_at_the_stop_signal_is_a_crash(store):
    use(store, "gossip")
    store.write("node.pl", "$SIG{TERM} = sub { kill 'ABRT', $$ };\n" + (store.folder / "node.pl").read_text())
    store.write("hunt.yaml", (store.folder / "hunt.yaml").read_text() + "\nnever: {crash: true}\n")
    store.story("0ms restart node-2")
    assert "SIGABRT while stopping" in store.run(*AGAIN, code=BROKEN).stdout


def test_an_old_version_that_no_node_would_run_is_refused(store):
    overrides = {f"node-{number}": {"command": ["true"]} for number in (1, 2, 3)}
    store.write("cluster.yaml", json.dumps({"overrides": overrides}))
    assert "cannot start any node with the old version" in store.run("hunt", "--from", "true", code=WRONG_FILE).stderr


def test_a_hook_that_always_fails_accuses_nobody(store):
    use(store, "gossip", "none", hooks={"removed": "echo no such member; exit 1"})
    store.story("0ms leave node-1")
    [reason, *_] = store.report(*AGAIN, code=UNKNOWN)["reasons"]
    assert "the hook `removed` failed in node-1" in reason and "no such member" in reason


def test_a_node_gets_its_stop_signal_before_an_upgrade(store, tmp_path):
    use(store, "gossip")
    store.allow(tmp_path)
    store.write("old.sh", f"trap 'echo $NODE_ID >> {tmp_path}/saved' TERM\nperl ../node.pl --old\n")
    store.story("0ms upgrade node-2")
    store.run(*AGAIN, "--from", "sh old.sh")
    assert (tmp_path / "saved").read_text() == "node-2\n"


@pytest.mark.timeout(240)
@pytest.mark.long
def test_a_bug_of_the_old_version_is_not_blamed_on_the_mix(store):
    use(store, "gossip", "none")
    forgetful = "sh -c 'rm -f journal; BUG=keeps-cursor exec perl ../node.pl'"
    report = store.report("hunt", "--from", forgetful, "--faults", "upgrade", "--seed", 1, code=BROKEN)
    assert "the old version breaks the promise even without an upgrade" in report["notes"]
    assert f"version old: {forgetful}\n" in (store.folder / "hunt/1.story").read_text()


@pytest.mark.parametrize(
    "arguments, code, words",
    [
        (["--faults", "upgrade"], WRONG_FILE, "the command that starts that version with --from"),
        (["again"], WRONG_FILE, "hunt/1.story needs the old version of your program"),
        (["--from", "no-such-program"], WRONG_FILE, 'cannot run "no-such-program" from the command of the old version'),
        (["--from", "sh 'open"], WRONG_USAGE, "matching quotes"),
        (["--from", "false"], WRONG_FILE, "with the old version, node-"),
    ],
)
def test_a_missing_or_wrong_old_program_is_explained(store, arguments, code, words):
    store.story("0ms upgrade node-1")
    assert words in store.run("hunt", *arguments, "--clusters", 1, code=code).stderr
