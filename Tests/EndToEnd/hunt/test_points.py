"""The hunt goes through the points of each operation, keeps its ledger, and groups its findings."""

import json
import os
import re
import shutil
import signal
import sys

import pytest

from cluster import SUPPORT
from eventually import eventually
from hunted import AGAIN, BROKEN, UNKNOWN, WRONG_FILE

REQUESTS = 'write: {line: "ADD {value}", yes: ^OK, timeout: 15s}\nread: {line: LIST, yes: ^OK, timeout: 15s}\n'
HUNT = "hunt", "--clusters", 2
AT_COMPACT = "0ms kill caller for 20ms after 1 unlink data", "100ms command compact node-1", "2000ms read at node-1"


@pytest.fixture
def steps(store):
    """Returns a function that makes the store's folder that of programs/steps.py."""

    def prepare(*gaps, commands=("compact",), more="", at_start="", faults="kill"):
        source = (SUPPORT / "programs/steps.py").read_text()
        store.write("steps.py", source.replace('rewrite("start")', f'{at_start}\nrewrite("start")'))
        command = json.dumps([sys.executable, "-S", "../steps.py", *gaps])
        store.write("cluster.yaml", f"nodes: 1\ntemplate: none\nworker: {{command: {command}}}\n")
        requests = json.dumps({name: {"line": name.upper(), "yes": "^OK", "timeout": "15s"} for name in commands})
        store.promises(requests=REQUESTS, settle="100ms", more=f"volume: 0\nfaults: [{faults}]\ncommands: {requests}\n{more}")
        return store

    return prepare


def brief_hunt(store):
    report = json.loads(store.run(*HUNT, "--seconds", 1, "--json", code=None).stdout)
    assert not report["broken"], report
    return report


def test_a_gap_in_a_command_is_found_and_its_folders_belong_to_the_story(steps):
    store = steps("compact", at_start="Path('../index').write_text('shared')")
    [story] = store.report(*HUNT, code=BROKEN)["stories"]
    told = "\n".join(story["steps"])
    assert "an operator runs `compact`" in told and re.search("after it deletes data|before it renames compact-", told)
    assert (store.folder / story["file"]).read_text().split("\nseen ")[0] in (store.folder / story["folders"] / "README.txt").read_text()
    beside = store.folder / story["folders"] / "beside-nodes"
    assert {file.name: file.read_text() for file in beside.iterdir()} == {"index": "shared"}


@pytest.mark.parametrize("draft", ["tmp", "tmp\udce9"], ids=["ascii", "latin-1"])
def test_a_rename_is_trapped_by_its_new_name(steps, draft):
    replace = f"[(Path({draft!a}).touch(), os.rename({draft!a}, name, dst_dir_fd=os.open('.', 0))) for name in ('index', 'data')]"
    store = steps(at_start=f"usual = rewrite; rewrite = lambda occasion: (occasion == 'compact' and {replace}, usual(occasion))")
    story = store.finding("0ms kill caller for 20ms after 1 rename tmp* to data", *AT_COMPACT[1:], nodes=1)
    assert re.search("just after it renames tmp.? to data", "".join(story["steps"]))


@pytest.mark.long
def test_shrinking_a_saved_story_still_names_an_unchecked_promise(steps):
    store = steps("compact", more="one_sender: [{type: NOTHING, per: term}]\n")
    store.story(*AT_COMPACT, nodes=1)
    assert "`one_sender` was not checked" in "".join(store.report("hunt", "again", 1, "--shrink", code=BROKEN)["notes"])


#: Makes steps.py lose its values at the second crash of all lives, and at each crash after a slow sync.
LOSES_ON_A_SLOW_DISK = """
import time
def rewrite(occasion, usual=rewrite):
    if occasion == "compact":
        with open("sync-time", "w") as file:
            start = time.monotonic()
            os.fsync(file)
            file.write(str(time.monotonic() - start))
    elif list(Path().glob("compact-*")):
        with open({crashes!r}, "a") as crashes:
            crashes.write("x")
            if crashes.tell() == 2 or float(Path("sync-time").read_text()) > 0.09:
                values.clear()
    usual(occasion)
"""


@pytest.mark.long
@pytest.mark.timeout(240)
def test_shrinking_a_saved_story_adds_the_slow_disk_that_it_needs(steps, tmp_path_factory):
    crashes = str(tmp_path_factory.mktemp("outside") / "crashes")
    store = steps(at_start=LOSES_ON_A_SLOW_DISK.format(crashes=crashes), faults="kill, disk")
    store.allow(os.path.dirname(crashes))
    store.story("0ms kill caller for 20ms before 1 rename compact-*", *AT_COMPACT[1:], nodes=1)
    said = store.run("hunt", "again", 1, "--shrink", "--clusters", 1, code=BROKEN).stdout
    assert "disk node-1 by 100ms" in (store.folder / "hunt/2.story").read_text()
    assert "✗ run 2:" in said


def test_a_file_that_a_rename_has_replaced_is_kept(steps):
    store = steps("compact", at_start="if Path('../next').exists(): Path('../next').rename('../live')")
    for name in "live", "next":
        store.write(name, name)
        os.utime(store.folder / name, (1, 1))
    story = store.finding(*AT_COMPACT, nodes=1)
    assert (store.folder / story["folders"] / "beside-nodes/live").read_text() == "next"


def test_evidence_replaces_neither_that_of_a_namesake_nor_a_folder_of_the_user(steps):
    store = steps("compact")
    store.story(*AT_COMPACT, nodes=1)
    shutil.copytree(store.folder / "hunt", store.folder / "other")
    (store.folder / "hunt/1.nodes").mkdir()
    for name in "README.txt", ".gitignore":
        store.write(f"hunt/1.nodes/{name}", "mine")
    own, other = store.report(*AGAIN, 1, "other/1.story", code=BROKEN)["stories"]
    assert own["page"].endswith("hunt/1.2.html") and re.search(r"hunt/1-\w{6}\.html$", other["page"])
    assert (store.folder / "hunt/1.nodes/README.txt").read_text() == "mine"


@pytest.mark.parametrize("gap", ["start", "stop"])
def test_a_node_is_crashed_while_the_story_waits_for_it(steps, gap):
    story = steps(gap).finding("0ms kill caller for 20ms after 1 unlink data", "200ms restart node-1 for 20ms", nodes=1)
    assert any("killed just after it deletes data" in step for step in story["steps"])


def test_a_held_call_is_told_although_its_fault_never_began(steps):
    hold = "0ms kill for 20ms before 1 rename compact-* taking 4000ms"
    story = steps("compact").finding(hold, "200ms command compact node-1", "2000ms kill for 20ms", nodes=1)
    assert re.fullmatch(r"the disk holds node-1's call to rename compact-\w+\.new, for up to 4.* s", story["steps"][1])


@pytest.mark.long
def test_the_next_hunt_goes_on_unless_something_has_changed(steps):
    store = steps()
    (store.folder / "plugins").mkdir()
    store.write("plugins/sync.py", "ENABLED = True")
    ledger = store.folder / "hunt/points.ledger"
    with store.start(*HUNT) as hunt:
        eventually(lambda: ledger.exists() and '"survived":1' in ledger.read_text(), "a point is tried", within=100)
        hunt.send_signal(signal.SIGINT)
        assert re.search(r"compact: [12] of 2 crash points tried", hunt.communicate()[0])
    saved = ledger.read_text()
    store.write("report.json", "{}")
    report = brief_hunt(store)
    assert "continuing with the crash points" in "".join(report["notes"])
    assert report["points"]["operations"][1]["tried"] > 0

    moved = (store.folder / "plugins").rename(store.folder / "disabled")
    assert "the program has changed" in "".join(brief_hunt(store)["notes"])
    moved.rename(store.folder / "plugins")

    store.write("steps.py", (store.folder / "steps.py").read_text() + "# changed\n")
    for text, note in (
        (saved, "the program has changed"),
        (saved.replace('"survived":1', '"survived":2'), "is damaged"),
        (saved.replace('"format":2', '"format":1'), "was written by another release"),
    ):
        ledger.write_text(text)
        assert note in "".join(brief_hunt(store)["notes"])


@pytest.mark.long
def test_a_known_finding_is_named_and_hides_no_other(steps):
    store = steps("compact", "move", commands=("compact", "move"), more="known: [hunt/1.story]\n")
    store.story(*AT_COMPACT, nodes=1)
    report = store.report(*HUNT, "--junit", "result.xml", code=BROKEN)
    assert "an operator runs `move`" in "".join(report["stories"][0]["steps"])
    assert {name: result for name, (result, _) in store.junit().items()} == {"hunt/1.story": "skipped", "hunt/2.story": "failure"}


@pytest.mark.long
def test_a_known_finding_hides_no_bug_at_a_later_call(steps):
    store = steps("compact", "aside", more="known: [hunt/1.story]\n")
    store.story(*AT_COMPACT, nodes=1)
    [story] = store.report(*HUNT, code=BROKEN)["stories"]
    assert re.search("after it renames data|before it renames aside", "".join(story["steps"]))


def panicking(steps, few, many, never="panic"):
    """Returns a store whose panic at a restart is known with few values, and has another word with many."""
    panic = f"if DATA.exists(): print('panic', {many!r} if len(values) > 2 else {few!r}, flush=True)"
    store = steps(more=f"known: [hunt/1.story]\nnever: {never}\n", at_start=panic)
    store.story("0ms kill node-1 for 20ms", nodes=1)
    return store


@pytest.mark.parametrize(("few", "many", "never"), [("empty", "full", "panic"), ("E1", "E2", r"[panic, {alike: '(F)|E\d+'}]")])
@pytest.mark.long
def test_a_new_finding_is_not_shrunk_into_a_known_one(steps, few, many, never):
    [story] = panicking(steps, few, many, never).report(*HUNT, code=BROKEN)["stories"]
    assert story["steps"][-1].endswith(f"panic {many}")


@pytest.mark.long
@pytest.mark.parametrize(("few", "many", "never"), [("E1", "E2", "panic"), ("empty", "full", "[panic, {alike: panic}]")])
def test_the_summary_shows_a_different_line_that_was_set_aside(steps, few, many, never):
    summary = panicking(steps, few, many, never).run(*HUNT, "--seconds", 15).stdout
    assert f"in one of these, node-1 has logged: panic {many}" in summary


@pytest.mark.parametrize(("name", "is_shared"), [("fixed", True), ("{os.getpid()}", False)])
def test_copies_that_would_share_a_unix_socket_run_one_at_a_time(steps, name, is_shared):
    address = f"f'\\0steps-{os.getpid()}-{name}'"
    code = f"own, user = (socket.socket(socket.AF_UNIX) for _ in 'ab'); own.bind({address}); own.listen(); user.connect({address})"
    result = steps(at_start=code).run("hunt", "--seconds", 2, code=None)
    said = result.stderr
    assert result.returncode in (0, UNKNOWN), said
    assert ("one cluster at a time" in said) == is_shared and "retrying a run" not in said


def test_a_known_story_has_to_exist(steps):
    store = steps(more="known: [7]\n")
    assert re.search(r"hunt.yaml:\d+: there is no story hunt/7.story", store.run(*HUNT, code=WRONG_FILE).stderr)


@pytest.mark.long
def test_a_known_finding_fails_only_hunt_again(steps):
    store = steps("compact", more="known: [hunt/1.story]\n")
    store.story(*AT_COMPACT, nodes=1)
    assert store.report(*HUNT, "--seconds", 25)["known"][0]["alike"] > 0
    store.run(*AGAIN, code=BROKEN)


@pytest.mark.long
def test_a_mended_story_sets_nothing_aside(steps):
    store = steps(more="known: [hunt/1.story]\n")
    store.story(*AT_COMPACT, nodes=1)
    assert "hunt/1.story did not fail in" in "".join(brief_hunt(store)["notes"])


@pytest.mark.long
def test_the_ledger_sets_nothing_aside_for_a_story_that_keeps_the_promise(steps, tmp_path):
    cure = tmp_path / "cure"
    store = steps("compact", more="known: [hunt/1.story]\n", at_start=f"if os.path.exists({str(cure)!r}): sys.argv.pop()")
    store.story(*AT_COMPACT, nodes=1)
    assert "broke the promise" in store.run(*HUNT, "--seconds", 25).stdout
    cure.touch()
    result = store.run(*HUNT, "--seconds", 3, code=None)
    assert "continuing with the crash points" in result.stderr and "broke the promise" not in result.stdout


@pytest.mark.long
def test_a_crash_after_a_known_line_is_still_listed(steps):
    # The crash must not lose data, because a loss that the known story has not shown is a new finding.
    code = "lock = Path('lock')\nif lock.exists(): print('panic', flush=True); lock.unlink(); os._exit(3)\nlock.touch()"
    store = steps(more="known: [hunt/1.story]\nnever: panic\n", at_start=code)
    store.story("0ms kill node-1 for 20ms", nodes=1)
    assert [crash["reason"] for crash in store.report(*HUNT, "--seconds", 15)["crashes"]] == ["exit code 3"]


@pytest.mark.long
def test_keep_going_saves_each_bug_once(steps):
    store = steps("compact", "move", commands=("compact", "move"))
    stories = store.report(*HUNT, "--keep-going", "--seconds", 40, code=BROKEN)["stories"]
    assert sorted(re.search(r"runs `(\w+)`", "\n".join(story["steps"]))[1] for story in stories) == ["compact", "move"]
    assert all(story["alike"] > 0 for story in stories)


@pytest.mark.long
@pytest.mark.timeout(300)
def test_the_last_lives_have_a_limit(lists):
    store = lists("acknowledged", code="if request.get('value') == 'v2': time.sleep(999)", settle="1s", timeout="10m")
    said = store.run("hunt", "--seconds", 1, "--clusters", 1, "--faults", "pause", code=UNKNOWN).stderr
    assert "more seconds for the current runs to end" in said and "not counted: 1 run that did not end in time" in said
