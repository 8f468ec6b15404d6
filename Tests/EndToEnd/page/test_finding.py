"""The page of a finding: one from a real hunt, and the same page with other lives in it."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from browser import CHROMIUM
from cluster import SUPERVISOR
from tab import DESKTOP, PHONE, Tab, tab

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")

RUN = re.compile(r'(?<=<script type="application/json" id="run">)[^<]*')
START = datetime(2026, 1, 1)
#: What would run, end the file's own script, turn the writing or widen the page, if it could.
HOSTILE = "</script><script>document.title = 'caught'</script><img src=x onerror=alert(1)><!-- \u202e" + "W" * 150


@pytest.fixture(scope="module")
def found(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The page of a write that the example loses, because its copy to one backup is torn."""
    folder = tmp_path_factory.mktemp("project")
    environment = os.environ | {"TMPDIR": str(tmp_path_factory.mktemp("scratch"))}
    subprocess.run([SUPERVISOR, "init", "--example", "backup"], cwd=folder, check=True, capture_output=True)
    (folder / "hunt").mkdir()
    (folder / "hunt/1.story").write_text("nodes 3\n0ms tear for 1000ms on 1 COPY from leader\n50ms write v1 at leader\n")
    command = [SUPERVISOR, "hunt", "again", "1", "--slow", "--times", "3", "--clusters", "1"]
    result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 1, result.stdout + result.stderr
    return folder / "hunt/1.html"


@pytest.fixture(scope="module")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tab]:
    with tab(tmp_path_factory.mktemp("profile")) as opened:
        yield opened


@pytest.fixture
def page(browser: Tab) -> Iterator[Tab]:
    browser.problems.clear()
    yield browser
    assert browser.problems == []


def load(page: Tab, url: str, device: tuple[int, int, float] = DESKTOP) -> None:
    page.open("about:blank")
    page.wait("location.href === 'about:blank'")
    page.open(url, device)
    page.wait("document.querySelector('#steps li')")


@pytest.fixture
def show(found: Path, page: Tab, tmp_path: Path) -> Callable[..., None]:
    """Opens the page with another life in it. Times are milliseconds."""

    def show(promise, text="it is broken", values=(), *, nodes=3, messages=(), dials=None, logs=(), cited=(), labels=(), labelled=None, device=DESKTOP, **members):
        breach = {"promise": promise, "text": text, "values": values, "messages": cited}
        history = {"keep": promise, "habits": [], "earlier": ["v0"], "initial": "v0", "healed": None, "breach": breach}
        history |= {"calls": [], "after": [], "faults": [], "crashes": []} | members
        told = sorted(history["calls"] + history["faults"], key=lambda item: item["began"])
        steps = [{"time": date(item["began"] / 1000), "text": item.get("text", "a client asks")} for item in told]
        left = [one["nodes"][0] for one in history["faults"] if one["name"] == "leave" and one["met"]]
        run = {
            "name": "made up", "notes": [], "messages": messages, "logs": logs,
            "status": {"nodes": [{"name": name} for number in range(nodes) if (name := f"node-{number + 1}") not in left]},
            "steps": [*steps, {"time": date(60_000), "text": text}],
            "finding": {"start": date(0), "promise": "a promise", "story": f"nodes {nodes}", "history": history},
        }
        if dials is not None:
            run["failed_dials"] = dials
        for node, label in zip(run["status"]["nodes"], labels):
            node["label"] = label
        if labelled:
            run["finding"]["labelled_headline"] = run["steps"][-1]["labelled_text"] = labelled
        file = tmp_path / "other.html"
        file.write_text(RUN.sub(lambda _: json.dumps(run).replace("<", "\\u003c"), found.read_text()))
        load(page, file.as_uri(), device)

    return show


def date(time: float) -> str:
    return (START + timedelta(milliseconds=time)).isoformat(timespec="microseconds") + "Z"


def call(kind, node, began, ended, value=None, **members) -> dict:
    usual = {"kind": kind, "key": "k1", "node": f"node-{node}", "value": value, "outcome": "acknowledged", "answer": "ok"}
    return usual | {"began": began * 1000, "ended": ended * 1000} | members


def read(node, values, began=9000, **members) -> dict:
    return call("read", node, began, began + 1, values=values.split(), **members)


def fault(kind, nodes, began, ended, **members) -> dict:
    names = [f"node-{node}" for node in nodes]
    effects = {"cut": "partition", "silence": "partition", "oneway": "block", "delay": "impair", "power": "kill", "pause": "node"}
    effects |= {"wipe": "kill", "upgrade": "kill", "downgrade": "kill"}
    members |= {"name": kind, "effect": effects.get(kind, kind)}
    return {"kind": kind, "nodes": names, "began": began * 1000, "ended": ended * 1000, "met": True, "text": kind} | members


def message(time, sender, receiver, kind, text="", **members) -> dict:
    ends = {"from": f"node-{sender}", "to": f"node-{receiver}"}
    return {"cursor": round(time * 1000), "time": date(time), "type": kind, "bytes": 4, "text": text} | ends | members


def texts(page: Tab, selector: str) -> list[str]:
    """The texts of the elements that can be seen."""
    return page.value(
        f"[...document.querySelectorAll({json.dumps(selector)})].filter((one) => one.checkVisibility({{visibilityProperty: true}}))"
        ".map((one) => one.textContent.replace(/\\s+/g, ' ').trim())"
    )


def boxes(page: Tab, selector: str) -> list[dict]:
    return page.value(f"[...document.querySelectorAll({json.dumps(selector)})].map((one) => one.getBoundingClientRect().toJSON())")


def overflows(page: Tab) -> bool:
    return page.value("document.documentElement.scrollWidth > document.documentElement.clientWidth")


def test_of_a_race_only_its_moves_and_their_answers_are_drawn(show, page: Tab) -> None:
    held = [{"from": "node-1", "to": f"node-{to}", "type": "VOTE", "began": 0, "ended": end} for to, end in [(2, 30_000), (3, 90_000)]]
    race = fault("race", [], 0, 90, held=held, passed=[{"from": "node-1", "to": "node-2", "name": "VOTE", "at": 30_000}])
    beats = [message(1 + time, 2, 1, "BEAT") for time in range(0, 80, 3)]
    votes = [message(10.1, 1, 2, "VOTE"), message(10.2, 1, 3, "VOTE"), message(32.5, 2, 1, "VOTED")]
    show("one_sender", faults=[race], messages=sorted(beats + votes, key=lambda one: one["time"]))
    assert texts(page, "button.message") == ["VOTE held", "VOTED"]


class TestARealFinding:
    def test_it_opens_with_the_breach_and_its_witnesses(self, found: Path, page: Tab) -> None:
        load(page, found.as_uri())
        victim = re.fullmatch(r"(node-[23]) lacks v1, which node-1 had acknowledged", page.text("h1"))[1]
        assert page.text("#promise") == "every acknowledged write reaches every node"
        assert texts(page, ".call.witness .asked") == ["A write v1", "B read"]
        assert texts(page, ".call.witness .told") == ["acknowledged", "got v0, but not v1"]
        assert texts(page, "#steps .letter") == texts(page, "#witnesses .letter") == ["A", "B"]
        assert texts(page, ".lacked") == texts(page, f"[data-node={victim}] .lacked") == ["lacks v1"]
        assert texts(page, ".card .subject") == ["v1", "v1"]
        assert texts(page, ".message.torn") == ["COPY v1 torn"]
        assert page.count("button.fault") == 1
        assert "record --follow" not in page.value("document.body.innerText")

    def test_pointer_and_keyboard_open_details_with_the_logs(self, found: Path, page: Tab) -> None:
        load(page, found.as_uri())
        page.click(".message.torn")
        assert '"value": "v1"' in page.text("#details dl")
        page.press("Escape")
        assert texts(page, "#details") == [] and page.value("document.activeElement.matches('.torn')")
        page.value("document.querySelector('.call.witness').focus()")
        page.press(" ")
        assert 'HTTP 200 "stored"' in page.text("#details dl")
        assert "PUT /values/v1" in page.text("#details .log")

    def test_each_step_uncovers_more(self, found: Path, page: Tab) -> None:
        load(page, found.as_uri() + "#steps")
        parts = ["#steps li", ".call .asked", "button.fault", ".card"]
        assert [len(texts(page, part)) for part in parts] == [1, 1, 0, 0]
        page.press("ArrowRight")
        assert [len(texts(page, part)) for part in parts] == [2, 1, 1, 0]
        page.click("#next")
        page.press("ArrowRight")
        assert [len(texts(page, part)) for part in parts] == [3, 4, 1, 3]
        page.press("ArrowLeft")
        assert page.text("#spoken").startswith("Step 2 of 3") and texts(page, "#witnesses") == []

    def test_three_nodes_fit_a_phone(self, found: Path, page: Tab) -> None:
        load(page, found.as_uri(), PHONE)
        assert not overflows(page)
        assert max(box["right"] for box in boxes(page, ".card")) <= PHONE[0]


def test_calls_that_overlap_stand_side_by_side_and_later_ones_lower(show, page: Tab) -> None:
    changes = [call("cas", 1, began, began + 20, value, witness=True, **{"from": "v0"}) for began, value in [(0, "v1"), (5, "v2")]]
    show("register", values=["v0", "v1"], calls=[*changes, read(2, "v2", began=26, witness=True)])
    first, second, third = boxes(page, ".call")
    assert first["right"] <= second["left"]
    assert first["top"] < second["top"] < first["bottom"] < second["bottom"] < third["top"]
    assert texts(page, ".asked") == ["A cas v0 → v1", "B cas v0 → v2", "C read"]
    assert texts(page, "#witnesses small")[1:] == ["began while A was still open", "began 1.0 ms after B was answered"]
    assert "compare-and-set" in page.text("#promise")
    assert "No message between nodes was recorded" in page.text("#omissions")


WRITE = call("write", 1, 0, 1, "v1", witness=True)
LOG = " ".join(f"v{number}" for number in range(3, 12))

#: For each case: the promise, the values of the breach, the history, and what the cards say.
HOLDINGS = {
    "refused value": ("acknowledged", ["v1"], {
        "calls": [WRITE | {"outcome": "refused"}], "after": [read(1, "v0 v1", witness=True), read(2, "v0")],
    }, ["v0 v1", "v0"]),
    "other key": ("acknowledged", ["v1"], {
        "calls": [WRITE | {"key": "k2"}], "after": [read(1, "v0"), read(1, "", 9002, key="k2", witness=True)],
    }, ["k2: nothing lacks v1", "k1: v0", "unknown: its reads were redirected"]),
    "replaced value": ("acknowledged", ["v1"], {
        "habits": ["replaces_values"], "calls": [WRITE], "after": [read(1, "v0", witness=True), read(2, "v2")],
    }, ["v0 lacks v1", "v2"]),
    "equal": ("equal", ["v1"], {"after": [read(1, "v1", witness=True), read(2, "", witness=True)]}, ["v1", "nothing lacks v1"]),
    "ordered": ("ordered", ["v1", "v2"], {"after": [read(1, f"{LOG} v1 v2"), read(2, f"{LOG} v2 v1")]}, [
        "11 values, with v1 in place 10 v2 in place 11", "11 values, with v2 in place 10 v1 in place 11",
    ]),
    "counter": ("counter", [], {"calls": [WRITE], "after": [read(1, "1", witness=True), read(2, "2")]}, ["1", "2"]),
    "answers": ("answers", [], {
        "after": [read(1, "v0"), read(2, "", outcome="unknown", answer="no answer", witness=True)],
    }, ["v0", "unknown: the read failed"]),
    "unique": ("unique", ["7"], {"calls": [WRITE | {"values": ["7"]}]}, []),
    "writes": ("writes", [], {"after": [WRITE | {"outcome": "unknown"}]}, []),
    "command": ("command", [], {"initial": None}, []),
}


@pytest.mark.parametrize("case", HOLDINGS)
def test_cards_say_only_what_the_reads_have_shown(show, page: Tab, case: str) -> None:
    promise, values, history, expected = HOLDINGS[case]
    show(promise, values=values, nodes=2, **history)
    assert texts(page, ".card p") == expected


SURPLUS = "a promise, and no node holds a value "
#: For each case: the promise, the values of the breach, the history, what the final witnesses were told, and the promise in words.
CLUES = {
    "order": ("ordered", ["v1", "v2"], {
        "after": [read(1, f"{LOG} v1 v2", witness=True), read(2, f"{LOG} v2 v1", witness=True)],
    }, ["got 11 values, with v1 in place 10", "got 11 values, with v2 in place 10"], "a promise"),
    "duplicate": ("equal", ["v1"], {
        "after": [read(1, f"v1 {LOG} v1", witness=True)],
    }, ["got 11 values, with v1 twice"], SURPLUS + "more often than clients wrote it"),
    "refused value": ("acknowledged", ["v1"], {
        "calls": [WRITE | {"outcome": "refused"}], "after": [read(1, f"{LOG} v1", witness=True)],
    }, ["refused", "got 10 values, with v1"], SURPLUS + "whose write was refused"),
    "lost value": ("acknowledged", ["v1", "v3"], {
        "calls": [WRITE], "after": [read(1, LOG, witness=True)],
    }, ["acknowledged", "got 9 values, but not v1"], "a promise"),
}


@pytest.mark.parametrize("case", CLUES)
def test_a_long_answer_and_the_promise_name_what_is_wrong(show, page: Tab, case: str) -> None:
    promise, values, history, told, words = CLUES[case]
    show(promise, values=values, **history)
    assert texts(page, ".witness .told") == told
    assert page.text("#promise") == words


class TestMembersAndVersions:
    def test_a_lane_is_hatched_before_its_join_and_after_its_leave(self, show, page: Tab) -> None:
        faults = [fault("join", [4], 10, 20), fault("leave", [1], 30, 40), fault("leave", [2], 50, 60, met=False)]
        show("equal", nodes=4, faults=faults, after=[read(3, "v0"), read(4, "v0")])
        assert texts(page, "#heads b") == ["node-1", "node-2", "node-3", "node-4"]
        assert "3 nodes at first, 3 in the end" in page.text("#origin")
        assert texts(page, ".phase") == ["node-4: not yet a member", "node-1: no longer a member"]
        assert texts(page, ".card p") == ["node-1 has left", "unknown: it was not read", "v0", "v0"]
        (join, leave, _), (former, future) = boxes(page, ".area"), boxes(page, ".absence")
        assert (future["left"], future["bottom"]) == (join["left"], join["top"])
        assert (former["left"], former["top"]) == (leave["left"], leave["bottom"])
        assert texts(page, "#key-old, #key-new") == []

    def test_a_version_begins_where_its_fault_ends(self, show, page: Tab) -> None:
        faults = [fault("upgrade", [1], 10, 20), fault("wipe", [1], 30, 40), fault("downgrade", [1], 50, 60)]
        show("equal", nodes=1, version="old", faults=faults)
        assert texts(page, ".phase span") == ["old version", "new version", "old version"]
        (upgrade, _, downgrade), [line] = boxes(page, ".area"), boxes(page, "#plot .lifeline.new")
        assert (line["top"], line["bottom"]) == (upgrade["bottom"], downgrade["bottom"])

    @pytest.mark.parametrize(("first", "later", "joined"), [("old", "kill", "old"), ("old", "upgrade", "new"), ("new", "kill", "new")])
    def test_the_version_of_a_node_that_joins(self, show, page: Tab, first: str, later: str, joined: str) -> None:
        show("equal", version=first, faults=[fault("join", [3], 10, 20), fault(later, [1], 30, 40)])
        assert f"node-3: {joined} version" in texts(page, ".phase")

    def test_an_excused_write_says_so_unless_the_breach_is_about_it(self, show, page: Tab) -> None:
        calls = [WRITE, call("write", 1, 2, 3, "v2")]
        show("acknowledged", values=["v1"], excused=["v1", "v2"], calls=calls, after=[read(1, "v0", witness=True)])
        assert texts(page, ".told") == ["acknowledged", "acknowledged, need not survive", "got v0, but not v1"]


def test_the_sentences_call_a_node_what_its_lane_is_called(show, page: Tab) -> None:
    roles = {"node-1": "db", "node-2": "web", "node-3": "web"}
    text, labelled = "node-3 (web) and node-1 (db) lack node-3.txt", "web-2 and db lack node-3.txt"
    show("answers", text, labels=["db", "web-1", "web-2"], labelled=labelled, roles=roles)
    assert texts(page, "#heads b") == ["db", "web-1", "web-2"]
    assert page.text("h1") == "web-2 and db lack node-3.txt"
    assert "web-2 and db lack node-3.txt" in texts(page, "#steps li")[-1]


def test_a_crash_loop_is_drawn_once(show, page: Tab) -> None:
    crashes = [{"node": "node-2", "at": 1000 * n, "reason": "no disk" if n == 5 else "torn"} for n in range(1, 91)]
    show("answers", crashes=crashes)
    assert texts(page, ".crash") == ["✕ crashes (first of 89): torn", "✕ crashes: no disk"]
    page.click(".crash")
    assert "88 more times, until 90.0 ms" in page.text("#details dl")


def test_a_breach_by_writes_stands_at_those_writes(show, page: Tab) -> None:
    show("writes", after=[read(1, "v0", began=100), call("write", 1, 5000, 5001, "v9", outcome="refused", witness=True)])
    assert texts(page, "#margin p:has(.bad) small") == ["5.00 s"]


def test_the_warm_up_has_no_arrows_but_all_its_values_are_named(show, page: Tab) -> None:
    show("equal", earlier=["v0", "v10000"], initial="v10000", messages=[message(-0.5, 1, 2, "OLD"), message(1, 1, 2, "NEW")])
    assert texts(page, ".message") == ["NEW"]
    assert "wrote v10000; other attempts (v0) may or may not" in page.text(".opening")


def test_http_requests_are_told_apart_by_their_paths_and_their_repeats_are_counted(show, page: Tab) -> None:
    beats = [message(time, 1, 2, "POST", "POST /append-entries HTTP/1.1") for time in range(1, 31)]
    votes = [message(time, 1, 2, "POST", f"POST /request-vote?term={time} HTTP/1.1") for time in range(31, 41)]
    show("equal", messages=beats + votes)
    assert texts(page, ".message") == ["POST /append-entries", "POST /request-vote"]
    counts = "[...document.querySelectorAll('.message bdi')].map((label) => getComputedStyle(label, '::after').content)"
    assert page.value(counts) == ['" ×30"', '" ×10"']


def test_repeats_after_healing_are_left_out(show, page: Tab) -> None:
    show("equal", healed=10_000, messages=[message(time, 1, 2, "HAVE", "v2" if time == 14 else "v1") for time in (1, 2, 11, 12, 13, 14)])
    assert texts(page, ".message") == ["HAVE v1"] * 3 + ["HAVE v2"]
    assert "2 of 6 messages are left out" in page.text("#omissions")


@pytest.mark.parametrize("lost", ["v2", "v2 v3 v4 v5"], ids=["one lost", "many lost"])
def test_a_flood_shows_only_how_the_value_of_the_breach_spreads(show, page: Tab, lost: str) -> None:
    links = [(one, other) for one in range(1, 6) for other in range(1, 6) if one != other]
    floods = [message(100 * value + n, *link, "TELL", f"v{value}") for value in range(1, 4) for n, link in enumerate(links)]
    answers = [message(230 + node, node, 1, "HAVE", "v2") for node in (2, 3)]
    show("acknowledged", values=lost.split(), nodes=5, messages=floods + answers)
    assert [text for text in texts(page, ".message") if "v2" in text] == ["TELL v2"] * 4 + ["HAVE v2"] * 2
    assert "TELL v3" not in texts(page, ".message")


@pytest.mark.parametrize("device", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_no_side_of_a_bar_runs_through_the_label_of_a_message(show, page: Tab, device) -> None:
    calls = [call("write", 1, 0, 20, "v1"), call("write", 2, 10, 30, "v2"), call("write", 3, 40, 50, "v3")]
    ways = [(1, 2), (2, 1), (1, 3), (3, 1)]
    messages = [message(time + n, *way, "TRANSACTION", "v1", lost=n == 2) for time in (1, 11, 21, 41) for n, way in enumerate(ways)]
    show("command", calls=calls, messages=messages, device=device)
    labels = boxes(page, ".message > span")
    assert len(labels) == 16 and page.count(".framed") == 0
    assert page.value("[...document.querySelectorAll('.message > span')].every((one) => one.scrollWidth <= one.clientWidth)")
    for label in labels:
        for bar in boxes(page, ".call"):
            if bar["top"] < label["bottom"] and label["top"] < bar["bottom"]:
                assert not any(label["left"] < bar[side] < label["right"] for side in ("left", "right")), (label, bar)


def test_a_label_among_narrow_bars_covers_them(show, page: Tab) -> None:
    calls = [call("write", node, n, 20, "v1") for node in (1, 2) for n in range(3)]
    show("command", calls=calls, messages=[message(10, 1, 2, "TRANSACTION")], device=PHONE)
    assert texts(page, ".framed") == ["TRANSACTION"]


@pytest.mark.parametrize("device", [DESKTOP, PHONE], ids=["desktop", "phone"])
@pytest.mark.parametrize(("kind", "nodes"), [("kill", [1]), ("cut", [3]), ("cut", [3, 1]), ("cut", [3, 2]), ("oneway", [3, 2])])
def test_the_label_of_a_fault_stays_within_its_area(show, page: Tab, device, kind: str, nodes: list[int]) -> None:
    deed = "some nodes are cut off from the others for 500 ms"
    text = f"while node-1's COPY to node-2 is on its way, {deed}"
    show("command", faults=[fault(kind, nodes, 1, 9, text=text, short_text=deed)], device=device)
    [label], areas = boxes(page, "button.fault"), boxes(page, ".area")
    covered = sum(max(0, min(area["right"], label["right"]) - max(area["left"], label["left"])) for area in areas)
    assert covered == label["width"] and label["bottom"] <= areas[0]["bottom"]
    assert texts(page, "button.fault") == [deed]


def test_a_fault_of_links_without_a_pair_of_nodes_spans_all(show, page: Tab) -> None:
    show("command", faults=[fault("delay", [], 1, 2), fault("race", [2], 3, 4)])
    first, second = boxes(page, "button.fault")
    assert (first["left"], first["right"]) == (second["left"], second["right"])


def test_messages_can_be_the_witnesses(show, page: Tab) -> None:
    cited = [message(-50, 1, 2, "APPEND"), message(10, 3, 2, "APPEND")]
    show("one_sender", cited=cited, messages=[cited[1], {"cursor": 3, "skipped": 2}])
    assert texts(page, ".message") == texts(page, ".message.witness") == ["A APPEND", "B APPEND"]


def test_an_arrow_says_what_faults_did_to_its_message(show, page: Tab) -> None:
    def at(name: str) -> dict:
        return {"from": "node-1", "to": "node-2", "name": name}

    faults = [
        fault("hold", [1, 2], 11, 30, message=at("A")), fault("oneway", [1, 2], 40, 50),
        fault("cut", [2], 61, 70, message=at("message of 4 bytes (00 ff 01 fe)")), fault("cut", [3], 81, 90, message=at("E")),
        fault("hold", [1, 2], 100, 120, message=at("piece of a request")), fault("cut", [1], 110, 130),
        fault("kill", [2], 300, 310),
    ]
    messages = [
        message(5, 1, 2, "A"), message(10, 1, 2, "A"), message(15, 1, 2, "B"), message(45, 1, 2, "C"), message(46, 2, 1, "D"),
        message(60, 1, 2, None, None), message(62, 2, 3, "H"), message(80, 1, 2, "E"), message(140, 1, 2, "F", lost=True),
        message(150, 1, 2, "G", delay_seconds=0.04), message(200, 1, 2, "PUT", "PUT /v1/keys v7"),
        message(301, 1, 2, "I"), message(302, 2, 1, "J"),
    ]
    show("command", faults=faults, messages=messages)
    assert texts(page, ".message") == [
        "A", "A held", "B may wait", "C may wait", "D", "4 bytes lost", "H may be lost", "E at a fault",
        "piece of a request lost", "F lost", "G delayed 40 ms", "PUT /v1/keys v7", "I may be lost", "J",
    ]


@pytest.mark.parametrize("device", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_a_large_life_opens_at_its_witness_without_the_heartbeats(show, page: Tab, device) -> None:
    calls = [call("write", 1 + n % 5, n * 10, n * 10 + 200, f"v{n}", witness=n == 222) for n in range(1, 400)]
    messages = [message(n + 0.5, 1, 2 + n % 4, "BEAT") for n in range(4000)] + [message(2221, 3, 1, "COPY", "v222")]
    after = [read(node, "v0", witness=node == 1) for node in range(1, 6)]
    show("acknowledged", values=["v222"], nodes=5, calls=calls, after=after, messages=messages, device=device)
    arrows = texts(page, ".message")
    assert "COPY v222" in arrows and len(arrows) < 20
    assert f"{4001 - len(arrows)} of 4001 messages are left out" in page.text("#omissions")
    [frame], witness = boxes(page, "#scroller"), boxes(page, ".call.witness")[0]
    assert frame["top"] < witness["bottom"] < frame["bottom"] and witness["width"] > 80
    assert frame["left"] <= witness["left"] and witness["right"] <= frame["right"]
    assert not overflows(page)
    assert page.count("#steps li") == 4
    if device == DESKTOP:
        page.click(".fold button")
        assert page.count("#steps li") == 224
        page.click("#all")
        assert page.count(".message") == 3000


def test_failed_attempts_to_connect_are_drawn_once_for_each_fault_and_witness(show, page: Tab) -> None:
    def dial(time: int, outcome: str, count: int = 1) -> dict:
        return {"time": date(time), "from": "node-1", "to": "node-2", "address": HOSTILE, "outcome": outcome, "count": count}

    faults = [fault("kill", [2], 10, 100), fault("cut", [2], 200, 300), fault("silence", [2], 400, 500)]
    dials = [dial(-5, "refused"), dial(20, "refused", 5), dial(50, "refused"), dial(110, "refused")]
    dials += [dial(210, "cut"), dial(260, "cut"), dial(410, "unanswered")]
    show("command", faults=faults, dials=dials, calls=[call("write", 1, 250, 270, "v1", witness=True)])
    assert texts(page, ".message") == ["connect refused", *["connect refused by the cut"] * 2, "connect unanswered"]
    assert page.count(".message.telling") == 1
    page.click(".message")
    assert all(fact in page.text("#facts") for fact in ("was not listening", "6 more times", HOSTILE))
    page.click("#close")
    page.click("#all")
    assert page.count(".message") == 6


@pytest.mark.parametrize("kind", ["PING", None])
def test_slow_heartbeats_of_a_full_mesh_leave_room_for_the_rest(show, page: Tab, kind: str | None) -> None:
    links = [(one, other) for one in range(1, 6) for other in range(1, 6) if one != other]
    beats = [message(1000 * second + n, *link, kind, "ping") for second in range(3) for n, link in enumerate(links)]
    show("command", nodes=5, calls=[call("read", 1, 0, 3000, witness=True)], messages=[*beats, message(1500, 1, 2, "VOTE")])
    assert "VOTE" in texts(page, ".message") and page.count(".message") == 5


def test_a_hunt_records_the_dial_to_a_dead_node(page: Tab, tmp_path: Path) -> None:
    environment = os.environ | {"TMPDIR": str(tmp_path)}
    folder = tmp_path / "project"
    (folder / "hunt").mkdir(parents=True)
    subprocess.run([SUPERVISOR, "init", "--example", "backup"], cwd=folder, check=True, capture_output=True)
    (folder / "hunt/1.story").write_text("nodes 3\n0ms kill node-2 for 1000ms\n300ms write v1 at node-1\n")
    command = [SUPERVISOR, "hunt", "again", "1", "--slow", "--times", "3", "--clusters", "1"]
    result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 1, result.stdout + result.stderr
    load(page, (folder / "hunt/1.html").as_uri())
    assert page.count('.message.failed[title="connect from node-1 to node-2: refused"]') > 0


def test_texts_of_nodes_stay_texts(show, page: Tab) -> None:
    show(
        "acknowledged", HOSTILE, [HOSTILE], device=PHONE,
        calls=[call("write", 1, 0, 9, "v1", answer=HOSTILE, witness=True)],
        after=[read(1, "") | {"values": [HOSTILE, "__proto__"]}],
        faults=[fault("cut", [1], 1, 2, text=HOSTILE)], crashes=[{"node": "node-2", "at": 3000, "reason": HOSTILE}],
        messages=[message(4, 1, 2, HOSTILE, HOSTILE), message(5, 1, 2, "constructor")],
        logs=[{"node": "node-1", "time": date(5), "line": HOSTILE}],
    )
    for selector in [".call", ".message", "button.fault", ".crash"]:
        page.value(f"document.querySelector({json.dumps(selector)}).click()")
        assert HOSTILE in page.text("#details .log") and not overflows(page)
    assert page.text("h1") == HOSTILE
    assert page.count("img") == 0 and page.value("document.title") != "caught"
