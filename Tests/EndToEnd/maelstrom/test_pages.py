"""The page of a failed test, and the live page of a cluster, for nodes that speak Maelstrom's protocol."""

import sys

import pytest

from browser import CHROMIUM
from glomers import NODE, report
from tab import tab

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")


def test_the_page_of_a_test_has_the_reason_the_bodies_and_the_command(tmp_path):
    document = report(tmp_path, "kafka", bug="doubles")
    with tab(tmp_path / "profile") as page:
        page.open((tmp_path / document["page"]).as_uri())
        page.wait("document.querySelector('#steps li')")
        assert page.text("#breach") == document["reason"]
        assert page.text("#story").startswith("supervisor maelstrom test --workload kafka")
        assert "story" not in page.value("document.body.innerText")
        page.click("#witnesses button")
        page.wait("document.body.innerText.includes('in_reply_to')")
        assert page.problems == []


def test_the_live_page_sends_a_request_and_shows_the_messages_of_services(new_cluster, tmp_path):
    cluster = new_cluster(f"template: none\nworker: {{command: [{sys.executable}, {NODE}, g-counter]}}\nmaelstrom: g-counter\n")
    cluster.do("up", 2)
    with tab(tmp_path / "profile") as page:
        page.open(cluster.do("ui").strip())
        page.wait("document.querySelectorAll('[data-node][data-state=ready]').length === 2")
        assert page.value("source.act('send', { node: 'node-2' })").startswith('node-2 answers {"type":"add_ok"')
        page.wait("mesh.messages.some((message) => message.to === 'seq-kv')")
        page.value("select({ message: mesh.messages.find((message) => message.to === 'seq-kv') })")
        page.wait("document.getElementById('panel').textContent.includes('seq-kv')")
        assert "Pools" not in page.value("document.body.innerText")
        assert page.problems == []
