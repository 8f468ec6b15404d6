"""`supervisor hunt judge`: histories from anywhere, without a cluster."""

import json
import re

import pytest

from cluster import REPOSITORY
from hunted import BROKEN, UNKNOWN, WRONG_FILE, WRONG_USAGE


def call(kind, value, began, ended=None, outcome="acknowledged", node="a", **more):
    return {"kind": kind, "value": value, "node": node, "outcome": outcome, "began": began, "ended": ended or began + 5, **more}


WRITES = [call("write", 1, 0), call("write", 2, 10)]
FRESH = {"calls": [*WRITES, call("read", 2, 20)]}
STALE = {"calls": [*WRITES, call("read", 1, 20)]}
UNREAD = {"calls": WRITES}


@pytest.fixture
def judge(store):
    """Runs `hunt judge` in a directory that has no cluster.yaml, but the three histories above."""
    for name in "cluster.yaml", "hunt.yaml":
        (store.folder / name).unlink()
    for name, history in ("fresh", FRESH), ("stale", STALE), ("unread", UNREAD):
        store.write(f"{name}.json", json.dumps(history, indent=1))
    return lambda *arguments, code=0: store.run("hunt", "judge", *arguments, code=code)


def test_the_example_of_the_reference_is_judged_as_shown(store, judge):
    page = (REPOSITORY / "docs/reference/histories.md").read_text()
    store.write("history.json", re.search(r"```json\n(.*?)```", page, re.S)[1])
    shown = re.search(r"\$ supervisor hunt judge history.json\n(.*?)```", page, re.S)[1]
    assert judge("history.json", code=BROKEN).stdout == shown


@pytest.mark.parametrize(
    ("names", "code", "marks"),
    [
        ("fresh", 0, "✓"),
        ("stale", BROKEN, "✗"),
        ("unread", UNKNOWN, "?"),
        ("unread fresh", UNKNOWN, "?✓"),
        ("unread stale fresh", BROKEN, "?✗✓"),
    ],
)
def test_the_worst_verdict_decides_the_exit_code(judge, names, code, marks):
    lines = judge(*(f"{name}.json" for name in names.split()), code=code).stdout.splitlines()
    heads = [line.split(":")[0] for line in lines if not line.startswith(" ")]
    assert heads == [f"{mark} {name}.json" for mark, name in zip(marks, names.split())]


def test_json_and_junit_have_each_history(store, judge):
    result = judge("fresh.json", "stale.json", "unread.json", "--json", "--junit", "result.xml", code=BROKEN)
    report = json.loads(result.stdout)
    assert (report["verdict"], report["broken"]) == ("broken", True)
    breach = "a answers a read with the value 1, although 2 had replaced it"
    assert [(each["name"], each["verdict"], each["promise"], each["text"]) for each in report["histories"]] == [
        ("fresh.json", "not_broken", "register", None),
        ("stale.json", "broken", "register", breach),
        ("unread.json", "unknown", "register", "no read was answered"),
    ]
    assert [sorted(witness["began"] for witness in each["witnesses"]) for each in report["histories"]] == [[], [0, 10, 20], []]
    assert store.junit() == {
        "fresh.json": ("passed", ""),
        "stale.json": ("failure", breach),
        "unread.json": ("error", "no read was answered"),
    }


def test_each_line_of_a_file_may_be_a_history(store, judge):
    store.write("runs", "\r\n".join([json.dumps(FRESH), "", json.dumps({"name": "run-7", "history": STALE}), json.dumps(FRESH)]))
    histories = json.loads(judge("runs", "--json", code=BROKEN).stdout)["histories"]
    assert [(each["name"], each["verdict"]) for each in histories] == [
        ("runs:1", "not_broken"),
        ("run-7", "broken"),
        ("runs:4", "not_broken"),
    ]


def test_the_option_keep_comes_before_the_member(store, judge):
    store.write("set.json", json.dumps(FRESH | {"keep": "acknowledged"}))
    assert "a lacks the value 1, which a had acknowledged" in judge("set.json", code=BROKEN).stdout
    judge("set.json", "--keep", "register")


@pytest.mark.parametrize(
    ("keep", "right", "wrong"),
    [
        ("acknowledged", [call("read", [2, 1], 20)], [call("read", [1, 2, 3], 20)]),
        ("equal", [call("read", [1], 20), call("read", [1], 20, node="b")], [call("read", [1], 20), call("read", [], 20, node="b")]),
        (
            "ordered",
            [call("read", "2 1", 20), call("read", "2 1", 20, node="b")],
            [call("read", "2 1", 20), call("read", "1 2", 20, node="b")],
        ),
        ("counter", [call("write", 4, 11, outcome="unknown"), call("read", 7, 20)], [call("read", 7, 20)]),
        (
            "unique",
            [call("write", 3, 20, values=["x"]), call("write", 4, 30, values=["y"])],
            [call("write", 3, 20, values=["x"]), call("write", 4, 30, values=["x"])],
        ),
        # A write without an answer may take effect late; a refused one may not.
        (
            "register",
            [call("write", 1, 6, outcome="unknown"), call("read", 2, 20), call("read", 1, 30)],
            [call("write", 1, 6, outcome="refused"), call("read", 2, 20), call("read", 1, 30)],
        ),
        (
            "register",
            [call("cas", 3, 20, **{"from": 2}), call("cas", 4, 21, outcome="mismatch", **{"from": 2})],
            [call("cas", 3, 20, **{"from": 2}), call("cas", 4, 21, **{"from": 2})],
        ),
    ],
)
def test_each_named_promise_can_be_checked(store, judge, keep, right, wrong):
    store.write("runs", "\n".join(json.dumps({"calls": WRITES + calls}) for calls in (right, wrong)))
    histories = json.loads(judge("runs", "--keep", keep, "--json", code=BROKEN).stdout)["histories"]
    assert [(each["promise"], each["verdict"]) for each in histories] == [(keep, "not_broken"), (keep, "broken")]


def test_a_search_beyond_its_bound_gives_no_verdict(store, judge):
    writes = [call("write", number, number, 1000) for number in range(200)]
    store.write("wide.json", json.dumps({"calls": [*writes, call("read", 0, 2000), call("read", 1, 3000)]}))
    assert "the search for a valid order of them gave up" in judge("wide.json", code=UNKNOWN).stdout


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("", "bad.json: "),
        ("[]", "bad.json: "),
        ('{"calls": [', "bad.json: "),
        ("{}", "calls"),
        (json.dumps({"calls": [call("append", 1, 0)]}), "`read`, `write`, `cas` or `txn`"),
        (json.dumps({"calls": [call("write", 1, 0, outcome="ok")]}), "acknowledged"),
        (json.dumps({"calls": [call("write", 1, 9, 3)]}), "not before `began`"),
        (json.dumps({"calls": [call("cas", 1, 0)]}), "from"),
        (json.dumps(FRESH | {"keep": "command"}), 'cannot check the promise "command"'),
        (json.dumps(FRESH) + "\n{", "bad.json:2: "),
    ],
    ids=["empty", "array", "torn", "no calls", "kind", "outcome", "times", "no from", "promise", "line"],
)
def test_a_file_that_is_no_history_gets_no_verdict(store, judge, text, said):
    store.write("bad.json", text)
    result = judge("stale.json", "bad.json", "--junit", "result.xml", code=WRONG_FILE)
    assert "bad.json" in result.stderr and said in result.stderr.splitlines()[0] and result.stdout == ""
    assert store.junit()["hunt"][0] == "error"


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ("", "needs a file with a history"),
        ("absent.json", "there is no file absent.json"),
        (".", "cannot read a history"),
        ("fresh.json --keep one_sender", 'not "one_sender"'),
        ("fresh.json --times 2", "--times cannot be used with `hunt judge`"),
        ("fresh.json --junit ./fresh.json", "refusing to write"),
    ],
)
def test_a_mistake_in_the_command_line_is_named(store, judge, arguments, said):
    assert said in judge(*arguments.split(), code=WRONG_USAGE).stderr
    assert json.loads((store.folder / "fresh.json").read_text()) == FRESH
