"""The two readers that the guide of earlier releases told users to copy. They know nothing of later additions to the feed."""

import sys
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from browser import CHROMIUM
from feeds import Follower
from tab import tab

READERS = Path(__file__).with_name("readers")


@pytest.mark.guards_data
def test_the_python_reader_resumes_after_its_own_end_and_that_of_its_node(cluster, tmp_path):
    command = [sys.executable, READERS / "reader.py", f"http://localhost:{cluster.port(1)}"]
    cluster.do("up", 2)
    cluster.do("send", '{"n":1}')
    with Follower(command, tmp_path) as reader:
        reader.wait_for(1)
        cluster.do("kill", 1)
        cluster.do("send", '{"n":2}', "--node", 2)
        assert reader.wait_for(2) == [{"n": 1}, {"n": 2}]
        cluster.do("stop", 1)
    cluster.do("send", '{"n":3}')
    cluster.do("start", 1)
    with Follower(command, tmp_path) as reader:
        assert reader.wait_for(1) == [{"n": 3}]
        cluster.do("down")
        cluster.do("up", 1)
        assert reader.process.wait(20) == 1 and "unknown_cursor" in reader.errors()


@pytest.fixture
def site(cluster):
    """Serves the chat, and allows its origin in the cluster. Yields the origin."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=READERS)) as server:
        origin = f"http://localhost:{server.server_port}"
        with (cluster.directory / "cluster.yaml").open("a") as config:
            config.write(f"mesh: {{allowed_origins: ['{origin}']}}\n")
        Thread(target=server.serve_forever, daemon=True).start()
        yield origin
        server.shutdown()


@pytest.mark.skipif(CHROMIUM is None, reason="no Chromium")
def test_the_chat_sends_and_resumes_after_a_crash(cluster, site, tmp_path):
    def wait_for_lines(expected):
        page.wait(f"window.lines && [...lines.children].map(item => item.textContent).join() === '{expected}'")

    cluster.do("up", 2)
    cluster.do("send", '{"text":"one"}')
    with tab(tmp_path / "profile") as page:
        page.open(f"{site}/chat.html?port={cluster.port(1)}")
        wait_for_lines("one")
        page.click("#text")
        page.ask("Input.insertText", text="two")
        page.click("#send")
        wait_for_lines("one,two")
        cluster.do("kill", 1)
        cluster.do("send", '{"text":"three"}', "--node", 2)
        wait_for_lines("one,two,three")
        assert page.problems == []
