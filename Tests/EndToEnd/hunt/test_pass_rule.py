"""A hunt exits with 0 only if it has read every node, has checked the whole promise, and has seen no crash."""

import json
import re
from itertools import takewhile

import pytest

from hunted import ADD, AGAIN, BROKEN, KEYS, LOG, UNKNOWN, WRONG_FILE, request

KILL = "0ms kill node-1 for 1ms"
WRITE = "0ms write v1 at node-1"


def edit(store, old, new):
    source = (store.folder / "store.py").read_text()
    assert old in source
    store.write("store.py", source.replace(old, new))


def after_restart(store, code):
    """Makes node-1 run some code when it starts for the second time, and only then."""
    edit(store, "\nlistener = ", f"\nif has_restarted and not os.path.exists('done'):\n    open('done', 'w')\n    {code}\nlistener = ")
    store.story(KILL, nodes=1)


def follow_advice(store):
    said = store.run(*AGAIN, code=UNKNOWN).stderr
    with (store.folder / "hunt.yaml").open("a") as file:
        print(re.search("into hunt.yaml: (.*)", said)[1], file=file)
    store.run(*AGAIN)
    return said


@pytest.mark.parametrize(
    ("code", "told"),
    [
        ("os.kill(os.getpid(), 11)", "has crashed: killed by SIGSEGV"),
        ("1 / 0", "has crashed: ZeroDivisionError"),
        ("print('WARNING: DATA RACE', flush=True)", "has logged: data race"),
        ("print(\"thread 'io' panicked at src/io.rs:3:5:\", flush=True)", "has logged: panic at src/io.rs:3:5"),
    ],
    ids=["signal", "exception", "sanitizer", "thread"],
)
def test_a_crash_is_a_finding_unless_it_is_allowed(store, code, told):
    after_restart(store, code)
    assert told in store.report(*AGAIN, code=BROKEN)["stories"][0]["steps"][-1]
    store.run(*AGAIN, "--allow-crashes")


@pytest.mark.parametrize(
    ("code", "told"), [("os._exit(3)", "exit code 3"), ("os._exit(0)", ""), ("os.kill(os.getpid(), 9)", "killed by SIGKILL")]
)
def test_any_other_exit_is_no_pass(store, code, told):
    after_restart(store, code)
    said = store.run(*AGAIN, code=UNKNOWN).stderr
    assert f"node-1 has exited by itself: {told}" in said and "--allow-crashes" in said
    store.run(*AGAIN, "--allow-crashes")


def test_a_crash_at_the_first_read_is_a_finding(store):
    edit(store, "    values = values_of(key)\n", "    os.abort()\n")
    store.story(WRITE, nodes=1)
    assert "node-1 has crashed: killed by SIGABRT" in store.report(*AGAIN, code=BROKEN)["stories"][0]["steps"][-1]


def test_a_crash_that_no_run_repeats_is_no_pass(store, tmp_path):
    fuse = tmp_path / "fuses/one"
    fuse.mkdir(parents=True)
    store.allow(fuse.parent)
    blow = f"if os.path.exists({json.dumps(str(fuse))}): os.rmdir({json.dumps(str(fuse))}); os.abort()"
    edit(store, "    values = values_of(key)\n", f"    {blow}\n    values = values_of(key)\n")
    store.story(WRITE, nodes=1)
    assert "node-1 crashed during the first requests" in store.run(*AGAIN, code=UNKNOWN).stderr
    store.run(*AGAIN)


@pytest.mark.parametrize("volume", ["", "volume: 0\n"], ids=["burst", "single writes"])
def test_reads_beside_writes_provoke_a_crash(store, volume):
    edit(store, "    values = values_of(key)\n", "    values = values_of(key)\n    time.sleep(0.005)\n    if len(values) > 20 and values != values_of(key):\n        os.abort()\n")
    store.promises(more=volume)
    with store.start("hunt", "--faults", "pause", "--nodes", 1, "--clusters", 1) as hunt:
        said = "".join(takewhile(lambda line: "the whole story is in" not in line, hunt.stdout))
    assert "clients keep reading from node-1" in said and "node-1 has crashed: killed by SIGABRT" in said


@pytest.mark.parametrize("mode", ["only-leads", "redirects"])
def test_followers_that_are_not_read_have_to_be_declared(store, mode):
    store.runs(mode)
    store.story(WRITE)
    assert "could read only node-1" in follow_advice(store)


def test_followers_may_refuse_with_the_error_of_a_missing_key(store):
    store.runs("only-leads", "fails-if-missing")
    edit(store, '503, "not the leader"', '500, "no such key"')
    store.promises("register", KEYS, settle="1s")
    store.story("0ms write v1 at node-1 key k2", "5ms read at node-2 key k2")
    advised = re.search("into hunt.yaml: (.*)", store.run(*AGAIN, code=WRONG_FILE).stderr)[1]
    store.promises("register", KEYS, more=advised)
    store.run(*AGAIN)


def test_duplicates_that_cannot_be_seen_have_to_be_declared(store):
    edit(store, '" ".join(values)', '" ".join(values * 2)')
    store.story(WRITE, nodes=1)
    assert "cannot check for duplicates" in follow_advice(store)


def test_other_words_that_cannot_be_told_from_values_have_to_be_declared(store):
    edit(store, '" ".join(values)', '" ".join([*values, "null"])')
    store.promises(requests=ADD + request("read", "GET /log/all", r"each: '\w+'"))
    store.story(WRITE, nodes=1)
    assert "also matches null" in follow_advice(store)


def test_a_node_is_not_compared_with_itself(store):
    store.promises("equal", settle="200ms")
    store.story(WRITE, nodes=1)
    assert "nothing to compare" in store.run(*AGAIN, code=WRONG_FILE).stderr


def test_reads_reach_the_roles_that_take_no_writes(store):
    store.runs("reverses")
    config = store.folder / "cluster.yaml"
    config.write_text(config.read_text() + "roles: {primary: {nodes: 1}, replica: {nodes: 2}}\n")
    store.promises("ordered", request("write", "PUT /log/{value}", "role: primary") + LOG.removeprefix(ADD), settle="200ms")
    store.story("0ms write v10 at node-1")
    assert "node-3" in store.report(*AGAIN, code=BROKEN)["stories"][0]["steps"][-1]


def test_a_story_remembers_that_its_bug_is_rare(store, tmp_path):
    count = tmp_path / "count"
    count.touch()
    store.allow(count)
    after_restart(store, f"print(end='x', file=open({json.dumps(str(count))}, 'a'), flush=True); os.path.getsize({json.dumps(str(count))}) in (3, 6) and os.abort()")
    assert store.report("hunt", "again", "--clusters", 1, code=BROKEN)["stories"][0]["breaches"] == 2
    assert (store.folder / "hunt/1.story").read_text() == f"nodes 1\n{KILL}\nseen 2 of 10 times\n"
    assert "hunt again 1 --times 37" in store.run("hunt", "again", "--times", 2, code=UNKNOWN).stderr
    assert store.report("hunt", "again")["stories"][0]["lives"] == 37


def test_a_cluster_that_sometimes_does_not_work_is_no_pass(store, tmp_path):
    count = tmp_path / "count"
    count.touch()
    store.allow(count)
    path = json.dumps(str(count))
    edit(store, "\nlistener = ", f"\nprint(end='x', file=open({path}, 'a'), flush=True)\nis_deaf = os.path.getsize({path}) == 4\nlistener = ")
    edit(store, "    values = values_of(key)\n", "    values = [] if is_deaf else values_of(key)\n")
    store.promises(settle="2s")
    store.story(WRITE, nodes=1)
    said = store.run("hunt", "again", "--clusters", 1, code=UNKNOWN).stderr
    assert "the cluster did not work at the start of 1 run" in said


def test_an_error_quotes_the_leader_as_well_as_a_follower(store):
    store.runs("only-leads", "fails")
    store.promises(settle="200ms")
    said = store.run("hunt", code=WRONG_FILE).stderr
    assert said.count("HTTP 500 try later") == said.count("HTTP 503 not the leader") == 1


@pytest.mark.long
def test_the_backlog_of_a_slow_program_is_no_finding(store):
    edit(store, "        place = len(entries) + 1\n", "        time.sleep(1.2)\n        place = len(entries) + 1\n")
    store.promises(requests=LOG.replace("15s", "2s"), settle="1s")
    store.passes(*(f"0ms write v{value} at node-1" for value in range(1, 21)), nodes=1)
