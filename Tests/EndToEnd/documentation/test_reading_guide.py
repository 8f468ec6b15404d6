"""The commands and the two programs of docs/guide/reading.md."""

import socket
import subprocess
import sys

import pytest

from browser import CHROMIUM
from cluster import REPOSITORY
from console_blocks import blocks, examples, matches
from eventually import eventually
from feeds import Follower
from tab import tab

GUIDE = REPOSITORY / "docs/guide/reading.md"
EXAMPLE = REPOSITORY / "Examples/Reading"

needs_browser = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium")


@pytest.mark.parametrize(("language", "file"), [("yaml", "cluster.yaml"), ("python", "reader.py"), ("html", "chat/index.html")])
def test_the_guide_shows_the_files_of_the_example(language, file):
    assert blocks(GUIDE, language) == [(EXAMPLE / file).read_text()]


def test_the_commands_print_what_the_guide_shows(cluster, type_command):
    (cluster.directory / "cluster.yaml").write_text(blocks(GUIDE, "yaml")[0])
    for command, shown in examples(GUIDE):
        assert matches(type_command(command), shown), command


@pytest.mark.guards_data
def test_the_reader_resumes_after_its_own_end_and_that_of_its_node(mesh, tmp_path):
    command = [sys.executable, EXAMPLE / "reader.py", f"http://localhost:{mesh.port(1)}"]
    mesh.do("send", '{"n":1}')
    with Follower(command, tmp_path) as reader:
        reader.wait_for(1)
        mesh.do("kill", 1)
        mesh.do("send", '{"n":2}', "--node", 2)
        assert reader.wait_for(2) == [{"n": 1}, {"n": 2}]
        mesh.do("stop", 1)
    mesh.do("send", '{"n":3}')
    with Follower(command, tmp_path) as reader:
        mesh.do("start", 1)
        assert reader.wait_for(1) == [{"n": 3}]
        mesh.do("down")
        mesh.do("up", 1)
        assert reader.process.wait(20) == 1 and "Read the feed from the start" in reader.errors()


@pytest.fixture
def site(cluster):
    """Serves the chat with the guide's command, on a free port, and allows that origin in the cluster. Yields the origin."""
    port = str(cluster.outsider_port())
    with (cluster.directory / "cluster.yaml").open("a") as config:
        config.write(blocks(GUIDE, "yaml")[0].replace("8000", port))

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(port))) == 0

    with subprocess.Popen(blocks(GUIDE, "sh")[0].replace("8000", port).split(), cwd=EXAMPLE) as server:
        try:
            eventually(listens, "the web server listens")
            yield f"http://localhost:{port}"
        finally:
            server.kill()


def say(window, line):
    window.wait("window.send && !send.disabled")
    window.click("#text")
    window.ask("Input.insertText", text=line)
    window.click("#send")


def wait_for_lines(window, *lines):
    window.wait(f"window.lines && [...lines.children].map(item => item.textContent).join() === {','.join(lines)!r}")


@needs_browser
def test_two_windows_chat_through_a_partition_and_a_crash(cluster, site, tmp_path):
    cluster.do("up", 3)
    cluster.do("send", '{"hello":"world"}')
    with tab(tmp_path / "left") as left, tab(tmp_path / "right") as right:
        left.open(f"{site}/?port={cluster.port(1)}")
        right.open(f"{site}/?port={cluster.port(3)}")

        say(left, "<b>hi</b>")
        wait_for_lines(right, "<b>hi</b>")
        cluster.do("partition", "1,2", 3)
        say(left, "west")
        say(right, "east")
        wait_for_lines(left, "<b>hi</b>", "west")
        wait_for_lines(right, "<b>hi</b>", "east")
        cluster.do("kill", 3)
        cluster.do("heal")
        wait_for_lines(left, "<b>hi</b>", "west", "east")
        wait_for_lines(right, "<b>hi</b>", "east", "west")
        assert left.problems == right.problems == []


@needs_browser
def test_an_event_source_resumes_by_itself(cluster, site, tmp_path):
    cluster.do("up", 2)
    with tab(tmp_path / "profile") as window:
        window.open(f"{site}/?port={cluster.port(2)}")
        window.wait("window.lines")
        window.value(f"""
            window.got = [];
            window.source = new EventSource("http://localhost:{cluster.port(1)}/feed?since=now");
            source.onmessage = (event) => {{ got.push(JSON.parse(event.data).data.n) }}; 0""")
        window.wait("source.readyState === EventSource.OPEN")
        cluster.do("send", '{"n":1}')
        window.wait("got.join() === '1'")
        cluster.do("stop", 1)
        cluster.do("send", '{"n":2}')
        cluster.do("start", 1)
        window.wait("got.join() === '1,2'")
