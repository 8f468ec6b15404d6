"""The page that shows a mesh, in a real browser: what it shows, what its controls do, and what it survives."""

from __future__ import annotations

import json
import os
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.request import Request, urlopen

import pytest

from browser import CHROMIUM
from cluster import REPOSITORY, Cluster
from control import Control
from eventually import eventually
from examples import ENVIRONMENT, copy_example
from tab import PHONE, Tab, tab

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")


@contextmanager
def watching(cluster: Cluster, profile: Path) -> Iterator[Tab]:
    """Opens the page of a cluster, which must not complain of anything."""
    with tab(profile) as page:
        page.open(cluster.do("ui").strip())
        page.wait("document.querySelector('.node')")
        yield page
        assert page.problems == []


@pytest.fixture
def five(cluster: Cluster) -> Cluster:
    cluster.do("up", 5)
    return cluster


@pytest.fixture
def page(five: Cluster, tmp_path: Path) -> Iterator[Tab]:
    """The page of five nodes that are linked."""
    with watching(five, tmp_path / "profile") as page:
        shows(page, {"ready": 5}, {"open": 10})
        yield page


def shows(page: Tab, nodes: dict[str, int], links: dict[str, int] | None = None) -> None:
    """Waits until the page has so many nodes and links in these states."""
    for attribute, states in [("data-node", nodes), ("data-link", links or {})]:
        for state, count in states.items():
            page.wait(f"document.querySelectorAll('[{attribute}][data-state={state}]').length === {count}")


def faults(cluster: Cluster) -> dict:
    return cluster.status()["mesh"]["faults"]


def choose(page: Tab, choice: str, option: int) -> None:
    """Chooses from a list of the panel, as the keyboard would."""
    page.wait(f"document.querySelector('[data-choice={choice}]')")
    page.value(
        f"(() => {{ const list = document.querySelector('[data-choice={choice}]'); list.selectedIndex = {option};"
        " list.dispatchEvent(new Event('change')); })()"
    )


def test_a_slow_disk_is_shown_and_healed(new_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    cluster = new_cluster("wire: all\n")
    cluster.do("up", 2)
    with watching(cluster, tmp_path / "profile") as page, Control(cluster.directory) as control:
        control.ask("POST", "/v1/nodes/1/disk?delay=0.05")
        page.click("[data-node=node-1]")
        page.wait("document.querySelector('[data-fact=faults]')?.textContent.includes('disk syncs delayed by 50')")
        page.wait("document.querySelector('#heal:enabled')")
        page.click("#heal")
        page.wait("!document.querySelector('[data-fact=faults], #heal:enabled')")


def test_a_transaction_is_seen_on_its_way_to_all_nodes(page: Tab) -> None:
    page.wait("document.getElementById('formed').textContent === 'Formed'")
    page.click("#send")
    page.wait("document.querySelector('[data-message=TRANSACTION]')")
    page.wait("document.querySelector('.items small')?.textContent === '5/5'")
    page.wait("document.getElementById('converged').textContent === 'Converged'")
    page.wait("document.querySelectorAll('.node.filled').length === 5")


def test_a_star_that_needs_no_links_is_not_forming(new_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    example = REPOSITORY / "Examples/backup"
    cluster = new_cluster((example / "cluster.yaml").read_text())
    (cluster.directory / "node.py").write_text((example / "node.py").read_text())
    cluster.do("up")
    urlopen(Request(f"http://127.0.0.1:{cluster.port(1) + 1000}/values/v1", method="PUT"), timeout=20).close()
    eventually(lambda: "3 nodes ready, 2 links seen" in cluster.do("status"), "status counts the links")
    with watching(cluster, tmp_path / "profile") as page:
        shows(page, {"ready": 3}, {"open": 2})
        page.wait("document.getElementById('formed').textContent === '3 nodes ready'")


def test_each_button_for_a_node_does_what_it_says(page: Tab, five: Cluster) -> None:
    pid = five.node(3)["pid"]
    page.click('[data-node="node-3"]')
    page.click("[data-action=pause]")
    shows(page, {"paused": 1})
    page.click("[data-action=resume]")
    shows(page, {"paused": 0, "ready": 5})
    page.click("[data-action=restart]")
    eventually(lambda: five.node(3)["state"] == "ready" and five.node(3)["pid"] != pid, "node-3 has a new process")
    page.wait(f"document.querySelector('#panel dl').textContent.includes('{five.node(3)['pid']}')")
    page.click("[data-action=stop]")
    shows(page, {"stopped": 1})
    page.click("[data-action=start]")
    shows(page, {"stopped": 0, "ready": 5}, {"open": 10})
    page.click("[data-action=remove]")
    page.click("#remove")
    shows(page, {"ready": 4}, {"open": 6})


def test_the_buttons_keep_their_places_when_a_node_stops(page: Tab) -> None:
    page.click('[data-node="node-3"]')
    page.wait("/\\d/.test(document.querySelector('[data-fact=sent] dd')?.textContent)")
    place = page.place("[data-action=remove]")
    page.click("[data-action=stop]")
    page.wait("document.querySelector('[data-fact=memory] dd').textContent === '–'")
    page.wait("!/\\d/.test(document.querySelector('[data-fact=sent] dd')?.textContent)")
    assert page.place("[data-action=remove]") == place


def test_a_killed_node_leaves_the_picture_and_returns(page: Tab, five: Cluster) -> None:
    page.click('[data-node="node-2"]')
    page.click("[data-action=kill]")
    page.wait("[...document.querySelectorAll('.log li')].some((line) => line.textContent.includes('peer joined'))")
    page.press("Escape")
    page.wait("[...document.querySelectorAll('.log li')].some((line) => line.textContent.includes('killed by request'))")
    shows(page, {"ready": 5}, {"open": 10})
    assert five.node(2)["restarts"] == 1


def test_each_condition_of_a_link_can_be_set(page: Tab, five: Cluster) -> None:
    (x, y), (x2, y2) = page.place('[data-node="node-1"]'), page.place('[data-node="node-2"]')
    page.drag([((x + x2) / 2, (y + y2) / 2)])
    page.wait("document.querySelector('#panel h2').textContent === 'node-1 – node-2'")

    def has(member: str, value: float) -> bool:
        return [way[member] for way in faults(five)["links"]] == [value, value]

    choose(page, "delay", 1)
    eventually(lambda: has("delay_seconds", 0.05), "messages are delayed")
    choose(page, "loss", 1)
    eventually(lambda: has("loss", 0.1), "messages are lost")
    choose(page, "rate", 1)
    eventually(lambda: has("bytes_per_second", 1000), "messages are slow")
    page.click("[data-action=cut]")
    shows(page, {}, {"cut": 1})
    assert faults(five)["down"] == [["node-1", "node-2"]]
    page.click("#heal")
    shows(page, {}, {"cut": 0, "open": 10})
    assert faults(five)["links"] == []


def test_a_line_drawn_round_nodes_cuts_them_off(page: Tab, five: Cluster) -> None:
    (x, y), (x2, y2) = page.place('[data-node="node-1"]'), page.place('[data-node="node-2"]')
    page.drag([(x - 80, y - 50), (x2 + 80, y - 50), (x2 + 80, y2 + 70), (x - 80, y2 - 20)])
    shows(page, {}, {"cut": 6, "open": 4})
    assert faults(five)["partition"] == [["node-1", "node-2"], ["node-3", "node-4", "node-5"]]
    page.wait("document.getElementById('formed').textContent === 'Partitioned 1 2 | 3 4 5'")
    page.press("h")
    shows(page, {}, {"cut": 0, "open": 10})


def test_slow_motion_delays_every_link_and_back(page: Tab, five: Cluster) -> None:
    page.press("s")
    page.wait("document.getElementById('slow-motion').ariaPressed === 'true'")
    assert [way["delay_seconds"] for way in faults(five)["links"]] == [1] * 20
    page.press("s")
    page.wait("document.getElementById('slow-motion').ariaPressed === 'false'")
    assert faults(five)["links"] == []


def test_the_past_can_be_stepped_through_by_keys(page: Tab) -> None:
    page.press("t")
    page.wait("document.querySelector('.items small')?.textContent === '5/5'")
    page.press(" ")
    page.press("ArrowLeft")
    page.press("Enter")
    page.wait("document.querySelector('#panel.selected h2')?.textContent")
    assert page.value("document.getElementById('play').ariaLabel") == "Play"
    page.press("Escape")
    page.press("l")
    page.wait("document.getElementById('live').ariaPressed === 'true'")


def test_a_node_that_is_added_is_linked_and_shown(page: Tab) -> None:
    page.press("n")
    shows(page, {"ready": 6}, {"open": 15})


def test_a_page_that_is_loaded_again_still_knows_the_past(page: Tab) -> None:
    page.click("#send")
    page.wait("document.querySelector('.items small')?.textContent === '5/5'")
    sent = page.text(".items span")
    page.value("window.isOld = true")
    page.ask("Page.reload")
    page.wait("!window.isOld && document.querySelector('.items small')?.textContent === '5/5'")
    assert page.text(".items span") == sent
    shows(page, {"ready": 5}, {"open": 10})


def test_a_page_in_the_background_misses_nothing(page: Tab, five: Cluster) -> None:
    """A page that nobody sees closes its stream; nodes go on reporting for a minute."""
    def turn(hidden: str) -> None:
        page.value(f"Object.defineProperty(document, 'hidden', {{ value: {hidden}, configurable: true }});"
                   " document.dispatchEvent(new Event('visibilitychange'))")

    turn("true")
    five.do("send", '{"sent":"unseen"}')
    assert page.count(".items li") == 0
    turn("false")
    page.wait("document.querySelector('.items span')?.textContent === 'sent unseen'")


def test_five_windows_leave_a_connection_for_the_buttons(page: Tab) -> None:
    page.value("window.others = [1, 2, 3, 4].map(() => new Stream()); others.forEach((other) => other.subscribe(() => {}))")
    page.wait("others.every(({ stream }) => stream?.readyState === EventSource.OPEN)")
    page.click("#send")
    page.wait("document.querySelector('.items small')?.textContent === '5/5'")


def test_the_page_outlives_the_daemon(page: Tab, five: Cluster) -> None:
    os.kill(five.status()["supervisor"]["pid"], signal.SIGKILL)
    page.wait("document.getElementById('trouble').textContent === 'The supervisor does not answer'")
    five.do("up")
    page.wait("document.getElementById('trouble').textContent === ''")
    shows(page, {"ready": 5}, {"open": 10})
    page.click("#send")
    page.wait("document.querySelector('.items small')?.textContent === '5/5'")


def test_the_page_says_that_the_cluster_was_taken_down(page: Tab, five: Cluster) -> None:
    five.do("down", "--keep")
    page.wait("document.getElementById('trouble').textContent === 'The cluster was taken down'")
    five.do("up")
    page.wait("document.getElementById('trouble').textContent === ''")


def test_the_page_goes_on_with_the_next_cluster_and_tells_a_stranger_nothing(page: Tab, five: Cluster) -> None:
    heard = []

    class Stranger(BaseHTTPRequestHandler):
        timeout = 1

        def do_POST(self) -> None:
            heard.append((self.path, self.headers["Cookie"], self.rfile.read(int(self.headers["Content-Length"] or 0))))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"cluster proof")

        do_GET = do_POST

    address = five.do("ui")
    page.click("#send")
    page.wait("document.querySelector('.items small')")
    five.do("down")
    page.wait("document.getElementById('trouble').textContent === 'The cluster was taken down'")
    with HTTPServer(("127.0.0.1", int(page.value("location.port"))), Stranger) as server:
        server.timeout = 1
        page.value("void act('send')")
        eventually(lambda: server.handle_request() or len(heard) >= 3, "the page asks who has the port")
    assert {(path, cookie) for path, cookie, _ in heard} == {("/proof", None)}
    assert len({challenge for _, _, challenge in heard}) == len(heard)
    five.do("up", 3)
    assert five.do("ui") != address
    shows(page, {"ready": 3}, {"open": 3})
    assert page.count(".items small") == 0
    page.click("#send")
    page.wait("document.querySelector('.items small')?.textContent === '3/3'")


@pytest.mark.guards_data
def test_an_empty_transaction_has_a_label_and_is_stored_once(page: Tab) -> None:
    page.value("act('send', { data: '{}' })")
    assert page.text("#notice") == ""
    page.wait("document.querySelector('.items span')?.textContent === '{}'")
    assert page.value("act('send', { data: '{}' }).then(() => byId('notice').textContent)").startswith("Already stored")
    page.press("ArrowLeft")
    page.wait("view.pointed")
    page.press("l")
    page.wait("!view.pointed")


def test_the_log_keeps_the_lines_of_one_text_in_order(page: Tab) -> None:
    lines = [{"time": f"2026-01-01T00:00:0{second}Z", "line": line} for second, line in [(0, "up"), (1, "Error"), (1, "at")]]
    assert page.value(f"newestFirst(readLog({json.dumps(lines)})).map(({{ text }}) => text)") == ["Error", "at", "up"]
    page.value(
        "const time = new Date().toISOString(); for (const message of ['node-3 dialled', 'again'])"
        " source.reports.event({ event: 'warning', node: 'node-3', time, message })"
    )
    page.wait("[...document.querySelectorAll('.log span')].map((line) => line.textContent).join().includes('node-3 dialled,node-3 again')")
    assert "node-3 node-3" not in page.text(".log")


HOSTILE = {
    "markup": "<img src=x onerror=alert(1)>", "script": "</script><script>alert(1)</script>",
    "direction": "\u202eabc", "emoji": "😀" * 4_000,
}


@pytest.mark.parametrize("kind", HOSTILE)
def test_texts_of_nodes_are_never_markup(page: Tab, five: Cluster, kind: str) -> None:
    text = HOSTILE[kind]
    five.do("send", json.dumps({text: text}, ensure_ascii=False))
    page.wait("document.querySelector('.items small')?.textContent === '5/5'")
    assert text[:50] in page.text(".items span")
    assert page.count("img") == 0
    assert page.value("document.documentElement.scrollWidth <= innerWidth")


def test_a_saved_run_needs_no_server(page: Tab, five: Cluster, tmp_path: Path) -> None:
    five.do("send", '{"</script>":"saved"}')
    page.wait("document.querySelector('.items small')?.textContent === '5/5'")
    file = tmp_path / "run.html"
    file.write_text(page.value("source.recording()"))
    assert "default-src 'none'" in file.read_text(), "it may ask no server for anything"
    page.open(file.as_uri())
    shows(page, {"ready": 5}, {"open": 10})
    page.value("player.seek(Infinity)")
    page.wait("document.querySelector('.items span')?.textContent === '</script> saved'")
    assert page.value("document.getElementById('send').hidden")


def test_a_saved_run_shows_a_partition_that_was_healed(page: Tab, five: Cluster, tmp_path: Path) -> None:
    five.do("partition", "1,2", "3,4,5")
    shows(page, {}, {"cut": 6, "open": 4})  # or the heal may come before the page has seen the cut
    five.do("heal")
    file = tmp_path / "run.html"
    file.write_text(page.value("source.recording()"))
    page.open(file.as_uri())
    page.wait("document.querySelector('.node')")
    page.press(" ")
    page.value("player.seek(film.positionOf(mesh.arrangements.find(({ groups }) => groups.length).time) + 0.001)")
    page.wait("document.getElementById('formed').textContent === 'Partitioned 1 2 | 3 4 5'")
    shows(page, {}, {"cut": 6, "open": 4})


def test_programs_of_ones_own_are_shown_as_well(
    new_cluster: Callable[..., Cluster], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    for name, value in ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    cluster = copy_example("python", new_cluster)
    cluster.do("up", 3)
    with watching(cluster, tmp_path / "profile") as page:
        shows(page, {"ready": 3}, {"open": 3})
        page.click("#send")
        page.wait("document.querySelector('.items small')?.textContent === '3/3'")


def test_a_mesh_whose_messages_cannot_be_seen_says_why(new_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    cluster = new_cluster("wire: off\nworker:\n  command: [sleep, '1000']\n")
    cluster.do("up", 1, "--no-wait")
    with watching(cluster, tmp_path / "profile") as page:
        page.wait("document.getElementById('notes').textContent.includes('wire: off')")


def test_a_hundred_nodes_fit_a_phone(new_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    cluster = new_cluster("mesh:\n  topology: partial\n")
    cluster.do("up", 100)
    with watching(cluster, tmp_path / "profile") as page:
        page.open(page.value("location.href"), PHONE)
        shows(page, {"ready": 100})
        page.click("#send")
        page.wait("document.querySelector('.items small')?.textContent === '100/100'")
        assert page.value("document.documentElement.scrollWidth <= innerWidth")
