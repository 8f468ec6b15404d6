"""The three answers of a hunt, what they rest on, and how CI reads them."""

import re
import signal

import pytest

from eventually import eventually
from hunted import AGAIN, BROKEN, UNKNOWN, WRONG_FILE, WRONG_USAGE

#: Each cluster gets one life however busy the machine is. With this seed the first fault waits for no message.
SEARCH = ["hunt", "--seed", 2, "--seconds", 1]
FOLLOWERS = "unchecked: [followers]\n"
RESTART = "0ms kill node-1 for 1ms"
JUNIT = ["--junit", "result.xml"]


def read_until(process, words):
    """Returns the output of a command up to the line that contains the words."""
    text = ""
    while words not in text:
        line = process.stdout.readline()
        assert line, f"the command has ended without saying {words!r}:\n{text}"
        text += line
    return text


def unknown(store, *arguments):
    """Returns the report of a search without a verdict, whose reasons have to be in the JUnit file too."""
    report = store.report(*SEARCH, *JUNIT, *arguments, code=UNKNOWN)
    assert (report["verdict"], report["broken"], report["stories"]) == ("unknown", False, [])
    assert store.junit() == {"hunt": ("error", "; ".join(report["reasons"]))}
    return report


# Not broken


def test_the_report_says_how_the_program_was_shaken(store):
    report = store.report(*SEARCH, *JUNIT, "--faults", "kill", "--clusters", 2)
    assert (report["verdict"], report["broken"], report["reasons"], report["crashes"]) == ("not_broken", False, [], [])
    assert report["lives"] >= 2 and report["writes"] and list(report["faults"]) == ["kill"]
    shaken = report["shaken"]
    assert (shaken["restarts"], shaken["leader_changes"], shaken["idle_faults"]) == (report["faults"]["kill"], None, 0)
    assert shaken["longest_fault_seconds"] > 0
    assert store.junit() == {"hunt": ("passed", "")}


def test_the_summary_says_it_in_words(store):
    store.runs("redirects")
    store.promises(more=FOLLOWERS)
    first, *lines = store.run(*SEARCH, "--faults", "pause", "--clusters", 2).stdout.splitlines()
    assert re.fullmatch(r"no promise broken in \d+ runs \(.*\), with \d+ acknowledged writes and \d+ pauses?", first)
    assert re.fullmatch(r"  the promise held: every acknowledged write reaches every node\. The largest run had \d+ writes", lines[0])
    # On a busy machine the start is slow enough to be mentioned.
    lines = [line for line in lines if "longer faults" not in line]
    assert lines[1:] == [
        "  not checked: the hunt could read only node-1, because the other nodes refuse or redirect reads",
        "  not checked: a change of leader, because none happened",
        "  to check more: supervisor hunt --clusters 2 --faults pause",
    ]


def test_the_summary_says_that_the_faults_were_shorter_than_the_start(store):
    program = (store.folder / "store.py").read_text()
    store.write("store.py", f"import time\ntime.sleep(2)\n{program}")
    said = store.run(*SEARCH, "--faults", "pause", "--clusters", 2).stdout
    gap = r"not checked: longer faults\. No fault lasted more than .*s\. Your program takes .*s to start, .* may not trigger them\. "
    assert re.search(gap + r"For longer faults, set `life: \d+s` in hunt.yaml", said), said


def test_an_allowed_crash_is_still_reported(store):
    store.runs("trips")
    store.story("0ms write v5 at node-1", nodes=1)
    report = store.report(*AGAIN, "--allow-crashes")
    [crash] = report["crashes"]
    assert report["verdict"] == "not_broken" and crash["count"] == 1
    assert "RuntimeError: the journal is torn" in crash["reason"]
    assert report["notes"] == [f"node-1 has crashed, although the hunt did not kill it: {crash['reason']}"]


# Unknown


def test_faults_that_touch_no_traffic_do_not_count(store):
    store.runs("redirects")
    store.promises(more=FOLLOWERS)
    report = unknown(store, "--faults", "cut", "--clusters", 2)
    assert report["reasons"] == ["no fault has touched any traffic between the nodes"]
    assert report["faults"] == {} and report["shaken"]["idle_faults"] >= report["lives"] >= 2


def test_without_an_acknowledged_write_there_is_no_verdict(store):
    store.runs("declines")
    result = store.run(*SEARCH, "--faults", "pause", "--nodes", 1, "--clusters", 1, code=UNKNOWN)
    assert re.match(r"\? no verdict after .*, with 0 acknowledged writes ", result.stdout)
    assert "held" not in result.stdout
    assert "the hunt has no verdict: no write was acknowledged under faults" in result.stderr


def test_nodes_that_keep_crashing_get_no_verdict(store):
    store.runs("trips")
    report = unknown(store, "--faults", "pause", "--nodes", 1, "--clusters", 3, "--allow-crashes")
    assert report["reasons"][-1].startswith("the nodes kept crashing, in ")
    assert report["crashes"][0]["count"] >= 3 and report["shaken"]["writes_open"] >= 3


def test_faults_that_are_shorter_than_an_election_give_no_verdict(store):
    store.runs("elects", "redirects")
    store.promises(more=FOLLOWERS)
    report = unknown(store, "--faults", "pause", "--clusters", 1)
    assert report["reasons"][-1].startswith("the faults were too short for this program, which takes ")
    assert report["shaken"]["leader_changes"] == 0


def test_one_fault_suffices_if_only_its_kind_is_tried(store):
    store.write("hunt.yaml", re.sub(r"life: \w+", "life: 2s", (store.folder / "hunt.yaml").read_text()))
    assert store.report(*SEARCH, "--faults", "pause", "--nodes", 1, "--clusters", 1)["faults"] == {"pause": 1}


def test_a_hunt_that_is_cut_short_says_what_it_has(store):
    with store.start("hunt", "--faults", "pause", "--nodes", 1, "--clusters", 1) as hunt:
        read_until(hunt, "faults so far")
        hunt.send_signal(signal.SIGINT)
        assert re.search(r"\? no verdict after \d+ runs .* pauses", hunt.stdout.read())
        assert hunt.wait() == 130
    store.write("cluster.yaml", "template: none\nworker: {command: [sleep, '600']}\n")
    assert "no verdict: the hunt ended during its first check" in store.run("hunt", "--timeout", "1s", code=5).stdout


def test_a_promise_that_no_life_could_break_is_unknown(store):
    store.promises(more="one_sender: [{type: APPEND, per: term}]\n")
    store.story("0ms write v1 at node-2")
    result = store.run(*AGAIN, *JUNIT, code=UNKNOWN)
    assert result.stdout.startswith("? hunt/1.story") and "it could not check the promise `one_sender`, because" in result.stderr
    assert store.junit()["hunt/1.story"][0] == "error"


def test_each_story_gets_its_own_answer(store):
    store.story("0ms oneway node-2 node-3 for 10ms", "1ms write v1 at node-3")
    store.story("0ms cut node-3 for 2s", "1ms write v1 at node-3", number=2)
    result = store.run(*AGAIN, *JUNIT, code=UNKNOWN)
    assert [line[:14] for line in result.stdout.splitlines()] == ["? hunt/1.story", "✓ hunt/2.story"]
    assert re.search(r"no fault has affected a message or a process.*\(in hunt/1.story\)", result.stderr)
    reason = "no fault has affected a message or a process, so the program's behaviour under faults is untested"
    assert store.junit() == {"hunt/1.story": ("error", reason), "hunt/2.story": ("passed", "")}


# Broken


def test_a_cluster_has_to_take_writes_after_healing(store):
    store.runs("freezes")
    store.promises(settle="200ms")
    story = store.finding(RESTART)
    assert story["promise"] == "writes"
    assert story["steps"][-1].endswith("HTTP 403 read-only)") and "no node takes a write again" in story["steps"][-1]
    assert {call["node"] for call in store.witnesses()} == {"node-1", "node-2", "node-3"}


def test_a_long_story_is_told_in_fifteen_lines(store):
    store.runs("loses")
    store.promises(settle="200ms")
    values = [*range(100, 110), 10, *range(110, 120)]
    steps = [(f"{20 * place}ms pause node-1 for 5ms", f"{20 * place + 10}ms write v{value} at node-1 and wait") for place, value in enumerate(values)]
    told = store.finding(*sum(steps, ()), nodes=1)["steps"]
    assert len(told) <= 15 and any("writes v10 to" in step for step in told) and any(step.startswith("… ") for step in told), told


def test_a_finding_tells_the_crash_that_led_to_it(store):
    store.runs("trips", "replays")
    store.promises(settle="200ms", more="never: {crash: false}\n")
    steps = store.finding("0ms write v5 at node-1", nodes=1)["steps"]
    assert any(re.match("node-1 crashes: .*the journal is torn", step) for step in steps), steps
    assert [crash["node"] for crash in store.history()["crashes"]] == ["node-1"]


@pytest.fixture
def obstacle(store, tmp_path):
    """A file that keeps a restarted node behind, in a store whose hunt.yaml has no `settle`."""
    path = tmp_path / "obstacle"
    path.touch()
    store.environment["OBSTACLE"] = str(path)
    store.runs("lags")
    store.promises(settle=None)
    return path


def test_the_finding_in_a_slow_program_is_withdrawn(store, obstacle):
    with store.start(*SEARCH, *JUNIT, "--faults", "kill", "--nodes", 1, "--clusters", 1) as hunt:
        said = read_until(hunt, "the whole story is in hunt/1.story")
        assert (store.folder / "hunt/1.story").exists()
        obstacle.unlink()
        said += hunt.stdout.read()
        # The only life may have sent all its writes to the dead node.
        assert hunt.wait() in (0, UNKNOWN), said
    assert re.search(r"1 run .* and 1 kill\n", said), said
    assert re.search(r"withdrawn: the nodes were only slow\. They had recovered .* now waits \d+ s", said), said
    assert {path.name for path in store.folder.glob("hunt/*")} <= {"points.ledger"}
    assert store.junit()["hunt"][0] != "failure"


@pytest.mark.parametrize("recovers", [True, False], ids=["recovers", "interrupted"])
@pytest.mark.sampled
def test_a_story_gets_another_minute_too(store, obstacle, recovers):
    store.story(RESTART, nodes=1)
    readme = store.folder / "hunt/1.nodes/README.txt"
    readme.parent.mkdir()
    readme.write_text("The folders of the nodes, when the hunt gave its verdict on this story:\nan earlier life")
    with store.start(*AGAIN) as hunt:
        read_until(hunt, "whether the failed cluster is only slow")
        if recovers:
            obstacle.unlink()
        else:
            hunt.send_signal(signal.SIGINT)
        said = hunt.stdout.read()
        assert hunt.wait() in ([0] if recovers else [130, -signal.SIGINT]), said
    assert ("withdrawn" in said and "✓ hunt/1.story" in said) == recovers, said
    assert ("so they may only be slow" in said) != recovers, said
    assert (store.folder / "hunt/1.2.html").exists() != recovers, said
    assert "an earlier life" in readme.read_text(), said


@pytest.mark.long
@pytest.mark.timeout(300)
def test_a_slow_recovery_is_awaited_once_for_each_version(store, obstacle):
    store.promises(settle=None, more="volume: 0\n")
    found = store.run("hunt", "--seed", 2, "--faults", "kill", "--nodes", 1, "--clusters", 4, code=BROKEN).stdout
    assert "had still not recovered" in found
    assert "only slow" not in store.run(*AGAIN, code=BROKEN).stdout
    store.write("store.py", (store.folder / "store.py").read_text() + "# edited\n")
    with store.start(*AGAIN) as hunt:
        read_until(hunt, "whether the failed cluster is only slow")
        obstacle.unlink()
        assert "withdrawn" in hunt.stdout.read()


def test_a_settle_of_the_user_is_final(store, obstacle):
    store.promises(settle="200ms")
    store.story(RESTART, nodes=1)
    result = store.run(*AGAIN, code=BROKEN)
    assert "0.2 s after all faults have ended, node-1 has lost v0" in result.stdout
    assert "only slow" not in result.stdout + result.stderr


def test_a_story_with_too_many_faults_at_messages_is_refused(store):
    store.story(*["0ms hold for 1ms on 1 NOTHING"] * 250)
    assert "one of the story's faults" in store.run(*AGAIN, code=UNKNOWN).stderr
    store.story(*["0ms hold for 1ms on 1 NOTHING"] * 251)
    assert re.search(r"hunt/1.story.*250", store.run(*AGAIN, code=WRONG_FILE).stderr)


# JUnit files


def test_the_junit_file_is_xml_whatever_a_judge_says(store):
    store.write("judge.sh", r"""! grep -q v77 "$HUNT_HISTORY" || { printf 'a\001<b> & "\357\277\277\377z\n'; exit 1; }""")
    store.write("cluster.yaml", "")
    store.write("hunt.yaml", "keep: [sh, judge.sh]\nsettle: 100ms\n")
    store.story("0ms write v77 at node-1", nodes=1)
    store.run(*AGAIN, *JUNIT, code=BROKEN)
    result, message = store.junit()["hunt/1.story"]
    assert result == "failure" and re.search('a.*<b> & ".*z', message), message


@pytest.mark.parametrize(
    ("file", "text", "said"),
    [("store.py", "raise SystemExit('no start')", "no start"), ("hunt.yaml", "keep: nothing", "hunt.yaml:1")],
    ids=["nodes", "configuration"],
)
def test_a_failed_start_leaves_no_green_junit_file(store, file, text, said):
    store.write("result.xml", '<testsuite name="old" tests="0" failures="0" errors="0" skipped="0"/>')
    store.write(file, text)
    store.run("hunt", "--nodes", 1, *JUNIT, code=WRONG_FILE)
    result, message = store.junit()["hunt"]
    assert result == "error" and said in message


def test_a_node_comes_back_while_an_earlier_one_is_dead(store):
    store.write("cluster.yaml", "mesh: {start: in turn}\n")
    store.write("hunt.yaml", "settle: 20s\n")
    store.passes("0ms kill node-1 for 500ms", "10ms kill node-2 for 100ms")


def test_a_killed_hunt_leaves_no_green_junit_file(store, scratch):
    with store.start("hunt", "--nodes", 1, "--clusters", 1, *JUNIT):
        eventually(lambda: list(scratch.glob(f"*/mesh{store.folder}/node-1/node.log")), "the cluster runs")
    assert store.junit() == {"hunt": ("error", "the hunt has not come to its end")}


def test_a_missing_folder_for_the_junit_file_is_named_before_the_hunt(store):
    result = store.run("hunt", "--junit", "reports/result.xml", code=WRONG_USAGE)
    assert "there is no folder" in result.stderr and result.stdout == ""
