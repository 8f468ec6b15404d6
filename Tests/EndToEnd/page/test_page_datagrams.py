"""The page and its recordings, for programs that send datagrams from hosts of their own."""

import json
from contextlib import contextmanager

import pytest

from browser import CHROMIUM
from eventually import eventually
from tab import tab

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")

CONFIG = """
nodes: 2
template: none
hosts: separate
worker:
  command: [python3, ../node.py, "{{list.others}}"]
  port: 7000
lists:
  others: {of: others, each: "{{host}}"}
"""

#: Sends three kinds of datagram to its peer, and also dials the peer's Unix socket.
NODE = """
import os, socket, sys, time
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("", 7000))
door = socket.socket(socket.AF_UNIX)
door.bind("door")
door.listen()
peer = "../node-2/door" if os.environ["NODE_ID"] == "node-1" else "../node-1/door"
while True:
    for payload in [b'{"type":"ping"}', b"hello there, this text is too long for a name", bytes([12, 138, 1, 0, 255])]:
        udp.sendto(payload, (sys.argv[1], 7000))
    with socket.socket(socket.AF_UNIX) as client:
        client.setblocking(False)
        client.connect_ex(peer)
    time.sleep(0.2)
"""


@pytest.fixture
def pair(new_cluster):
    cluster = new_cluster(CONFIG)
    (cluster.directory / "node.py").write_text(NODE)
    cluster.do("up")
    return cluster


@contextmanager
def showing(url, profile):
    with tab(profile) as page:
        page.open(url)
        page.wait("document.querySelector('.node')")
        yield page
        assert page.problems == []


def shows_fact(page, name, value):
    page.wait(f"""document.querySelector('[data-fact="{name}"] dd')?.textContent === {json.dumps(value)}""")


def select_message(page, condition):
    page.wait(f"mesh.messages.some((message) => {condition})")
    page.value(f"select({{ message: mesh.messages.find((message) => {condition}) }})")


def choose(page, choice, label):
    page.wait(f"document.querySelector('[data-choice={choice}]')")
    page.value(
        f"(() => {{ const list = document.querySelector('[data-choice={choice}]'); list.value = {json.dumps(label)};"
        " list.dispatchEvent(new Event('change')); })()"
    )


def test_the_page_names_sockets_messages_and_what_faults_do_not_reach(pair, tmp_path):
    with showing(pair.do("ui").strip(), tmp_path / "profile") as page:
        page.value("select({ node: 'node-1' })")
        shows_fact(page, "host", pair.node(1)["host"])
        shows_fact(page, "listens on", "7000/udp")
        for name in ["ping", "hello there, this text i…", "5 B: 0c 8a 01 …"]:
            select_message(page, f"message.type === {json.dumps(name)}")
            page.wait(f"document.querySelector('#panel h2').textContent === {json.dumps(name)}")
        assert page.text("#panel pre") == "0c 8a 01 00 ff"
        shows_fact(page, "sent as", "UDP datagram")
        assert page.value("mesh.messages.some(parseFilter('type=ping'))")
        pair.do("partition", 1, 2)
        page.wait("document.getElementById('formed').textContent === 'Partitioned 1 | 2'")
        page.wait("document.getElementById('findings').textContent.includes('Unix socket `door`')")


def test_the_page_shows_who_sends_how_much_and_nothing_of_transactions(pair, tmp_path):
    with showing(pair.do("ui").strip(), tmp_path / "profile") as page:
        page.wait("document.querySelectorAll('.flow:not(.idle)').length === 2 && document.querySelectorAll('.flow-label').length === 2")
        page.wait("document.querySelector('.items small')?.textContent.endsWith('B/s')")
        page.value("select({ node: 'node-1' })")
        page.wait("document.querySelector('[data-fact=received]')")
        shown = page.value("document.body.innerText").lower()
        assert not [word for word in ("send", "lesson", "pool", "transaction") if word in shown]
        pair.do("partition", 1, 2)
        page.wait("!document.querySelector('.flow')")


def test_a_node_that_is_down_has_no_arrows(pair, tmp_path):
    with showing(pair.do("ui").strip(), tmp_path / "profile") as page:
        page.wait("document.querySelectorAll('.flow:not(.idle)').length === 2")
        # Holds the moment after a crash, in which the latest sample still has the node's rates.
        page.value("player.pause(); mesh.add({ event: 'node', time: player.time - 0.001, node: 'node-1', state: 'backoff' })")
        page.wait("!document.querySelector('.flow')")


def test_the_controls_of_a_link_keep_and_change_the_faults_of_datagrams(pair, tmp_path):
    def has_faults(*expected):
        def ways():
            links = pair.status()["mesh"]["faults"]["links"]
            return [(way["delay_seconds"], way.get("duplicate"), way.get("reorder")) for way in links]

        eventually(lambda: ways() == [expected] * 2, f"both directions have {expected}")

    pair.do("link", 1, 2, "--duplicate", "20%", "--reorder", "40%")
    with showing(pair.do("ui").strip(), tmp_path / "profile") as page:
        page.wait("document.querySelector('.link[data-impaired]')")
        page.value("select({ node: 'node-1' })")
        page.wait("document.querySelector('.items small')?.textContent === 'duplicates 20 %, reorders 40 %'")
        page.value("select({ link: 'node-1 node-2' })")
        choose(page, "delay", "50 ms")
        has_faults(0.05, 0.2, 0.4)
        choose(page, "duplicate", "none")
        has_faults(0.05, None, 0.4)


def test_a_recording_keeps_hosts_datagrams_and_warnings(pair, tmp_path):
    pair.do("link", 1, 2, "--duplicate", "100%")
    eventually(lambda: '"duplicated":true' in pair.do("messages", "--json"), "a datagram is duplicated")
    eventually(lambda: '"hex"' in pair.do("messages", "--json") and pair.status()["unreached"], "all traffic was seen")
    pair.do("record", tmp_path / "run.html")
    with showing((tmp_path / "run.html").as_uri(), tmp_path / "profile") as page:
        assert "hosts: separate\n" in page.value("source.run.config") and "port: 7000\n" in page.value("source.run.config")
        select_message(page, "message.duplicated && message.type.startsWith('5 B')")
        shows_fact(page, "fate", "duplicated")
        page.value("select({ node: 'node-2' })")
        shows_fact(page, "host", pair.node(2)["host"])
        assert "Unix socket `door`" in page.text("#findings")
        assert page.value("mesh.hasNoPools && mesh.trafficAt(0).flows.length") == 2
