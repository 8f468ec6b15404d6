"""`never` in hunt.yaml makes lines in a log, and crashes, break a promise."""

import pytest

from hunted import AGAIN, BROKEN, WRONG_FILE

KILL = "0ms kill node-2 for 1ms"


def prepare(store, never, code, when="has_restarted"):
    """Makes the nodes run some code before they listen. A hunt that waited for `settle` would time the test out."""
    source = (store.folder / "store.py").read_text()
    store.write("store.py", source.replace("\nlistener = ", f"\nif {when}:\n    {code}\nlistener = "))
    store.promises(settle="1h", more=f"never: {never}\n")
    store.story(KILL)


def last_step(store):
    return store.report(*AGAIN, code=BROKEN)["stories"][0]["steps"][-1]


def test_a_line_is_found_shrunk_saved_and_repeated(store):
    prepare(store, "[panic, '^assert.*failed']", r"os.write(2, b'\x1b[31massert\x1b[0m x failed\r\n')")
    (store.folder / "hunt/1.story").unlink()
    [story] = store.report("hunt", "--faults", "kill", "--seed", 1, "--clusters", 2, code=BROKEN)["stories"]
    assert (story["promise"], story["faults"], story["writes"]) == ("never", 1, 0)
    sentence = f"{store.history()['forbidden']['node']} has logged: assert x failed"
    assert story["steps"][-1] == sentence
    assert sentence in store.run("hunt", "judge", story["history"], code=BROKEN).stdout
    assert sentence in (store.folder / story["page"]).read_text()
    assert last_step(store).endswith("has logged: assert x failed")


def test_a_crash_loop_ends_the_life_at_once(store):
    prepare(store, "{crash: true}", "os._exit(3)")
    assert last_step(store) == "node-2 has crashed: exit code 3"


def test_our_kills_and_other_lines_break_nothing(store):
    prepare(store, "[panic, {crash: true}]", r"os.write(1, b'recovering from a crash\n')")
    store.passes(KILL, "5ms kill node-2 for 1ms", "10ms power node-3 for 1ms")


def test_the_word_crash_means_a_line(store):
    """The stack trace has the word only in the path of the copy, which is named after this test."""
    store.runs("trips")
    store.promises(more="never: [crash, {crash: false}]\n")
    store.story("0ms write v5 at node-1")
    assert "to forbid every exit, write {crash: true}" in store.run(*AGAIN).stderr


@pytest.mark.parametrize(
    ("code", "sentence"), [(r"os.write(1, b'panic\n')", "has logged: panic"), ("os._exit(3)", "has crashed: exit code 3")]
)
def test_what_comes_without_faults_is_told_as_such(store, code, sentence):
    prepare(store, "[panic, {crash: true}]", code, when="number == 3 and not has_restarted")
    assert f"hunt.yaml:6: even without faults, node-3 {sentence}" in store.run(*AGAIN, code=WRONG_FILE).stderr


def test_an_unfinished_line_is_found_at_the_end_of_a_rotated_log(store):
    flood = r"os.write(1, (b'x' * 999 + b'\n') * 10_600)"
    await_rotation = "while not os.path.exists('node.log.1'): time.sleep(0.01)"
    prepare(store, "panic", f"{flood}\n    {await_rotation}\n    os.write(1, b'panic')")
    assert last_step(store) == "node-2 has logged: panic"
