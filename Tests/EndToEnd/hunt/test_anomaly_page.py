"""The page of a finding explains a breach of isolation. ../page/test_finding.py tests the rest of that page."""

import json
import re

import pytest

from browser import CHROMIUM
from hunted import AGAIN, BROKEN
from tab import DESKTOP, PHONE, tab

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")

RUN = re.compile(r'(?<=<script type="application/json" id="run">)[^<]*')
SKEW = "0ms txn read k1 append k2 at node-1 100 times", "0ms txn read k2 append k1 at node-1 100 times"
HOSTILE = "</script><img src=x onerror=alert(1)>\u202e" + "W" * 150
#: Whether each card and each arrow touches the next, and overlaps no other.
IS_CHAIN = """[...document.querySelectorAll('#ring > *')].map((part) => part.getBoundingClientRect()).every((one, index, all) => {
  const gap = (other) => Math.max(one.left - other.right, other.left - one.right, one.top - other.bottom, other.top - one.bottom);
  return all.slice(index + 1).every((other, distance) => gap(other) > -1 && (distance > 0 || gap(other) < 1));
})"""


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    with tab(tmp_path_factory.mktemp("profile")) as opened:
        yield opened


@pytest.fixture
def page(browser):
    browser.problems.clear()
    yield browser
    assert browser.problems == []


def load(page, file, device=DESKTOP):
    page.open("about:blank")
    page.wait("location.href === 'about:blank'")
    page.open(file.as_uri(), device)
    page.wait("document.querySelector('#steps li')")


def texts(page, selector):
    return page.value(f"[...document.querySelectorAll({json.dumps(selector)})].map((one) => one.textContent)")


def test_a_write_skew_is_drawn_with_its_names_and_levels(lists, page):
    store = lists("snapshot-isolation", keep="serializable")
    anomaly = store.finding(*SKEW, nodes=1)["anomaly"]
    load(page, store.folder / "hunt/1.html")
    assert page.text("#anomaly-title") == "write skew formally G2-item"
    assert texts(page, "#levels .kept span") == ["read-committed", "snapshot-isolation"]
    assert texts(page, ".dependency") == [edge["text"] for edge in anomaly["cycle"]]
    assert texts(page, ".transaction:first-child .decisive small") == ["before B", "after B"]
    assert page.count(".lacked") == 0 and page.count("#client-errors[hidden]") == 1
    assert not re.search("null|undefined", page.value("document.body.innerText"))
    page.click(".transaction button")
    assert page.text(".call.selected .letter") == "A"
    assert anomaly["transactions"][0]["lines"][1] in page.text("#facts")


def test_cycles_of_any_length_keep_their_labels_and_fit_the_window(lists, page, tmp_path):
    store = lists("snapshot-isolation", keep="serializable")
    store.finding(*SKEW, nodes=1)
    html = (store.folder / "hunt/1.html").read_text()
    run = json.loads(RUN.search(html)[0])
    history = run["finding"]["history"]
    usual = next(call for call in history["calls"] if call.get("witness"))
    for size in 1, 2, 3, 4, 7, 12:
        labels = list("ABCDEFGHIJKL"[:size])
        # The cycle runs against the order of time.
        history["calls"] = [usual | {"began": 100 - index} for index in range(size)]
        cards = [call | {"label": label, "lines": [HOSTILE] * 2} for label, call in zip(labels, history["calls"])]
        pairs = zip(labels, [*labels[1:], "A"]) if size > 1 else []
        cycle = [{"from": one, "to": other, "kind": "rt", "places": [], "text": HOSTILE} for one, other in pairs]
        history["breach"]["anomaly"] = {"name": HOSTILE, "formal": HOSTILE, "keeps": None, "transactions": cards, "cycle": cycle}
        (tmp_path / "other.html").write_text(RUN.sub(lambda _: json.dumps(run).replace("<", "\\u003c"), html))
        for device in DESKTOP, PHONE:
            load(page, tmp_path / "other.html", device)
            assert texts(page, ".transaction .letter") == labels == texts(page, ".call .letter")[::-1]
            assert page.count("img, .kept, li .decisive") == 0
            assert page.value(IS_CHAIN) and page.value("document.documentElement.scrollWidth <= innerWidth"), (size, device)


def test_a_lost_append_is_missing_from_one_list_and_the_client_s_errors_are_shown(lists, page):
    store = lists("strict-serializable", settle="100ms", code="print('<img> a warning', file=sys.stderr)")
    store.story("0ms txn random 1 at node-1 20 times and wait", "1ms kill for 1ms", nodes=1)
    store.run(*AGAIN, code=BROKEN)
    load(page, store.folder / "hunt/1.html")
    assert page.count("#anomaly[hidden]") == 1
    assert texts(page, ".lacked") == ["lacks " + re.search(r"v\d+", page.text("#breach"))[0]]
    assert "a warning" not in page.value("document.body.innerText")
    page.click("#client-errors summary")
    page.wait("document.body.innerText.includes('<img> a warning')")
