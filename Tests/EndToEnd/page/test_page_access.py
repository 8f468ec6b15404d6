"""The page's door: who gets in and who does not, what it costs, and how a user finds it."""

from __future__ import annotations

import http.client
import json
import os
import pty
import re
import socket
import stat
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest

from browser import CHROMIUM, PageServer, browsing
from cluster import Cluster
from control import Control
from eventually import eventually
from processes import kill_and_wait, open_descriptors
from proxy import tls_proxy
from raw import RawConnection
from tab import tab

ATTACK = Path(__file__).with_name("attacking-ui.html")

in_a_browser = pytest.mark.skipif(CHROMIUM is None, reason="no Chromium here: apt-get install chromium, or set CHROMIUM")


def address(cluster: Cluster) -> tuple[int, str]:
    """The port and the key of the page."""
    found = re.fullmatch(r"http://localhost:(\d+)/#([0-9a-z]{20,25})\n", cluster.do("ui"))
    assert found
    return int(found[1]), found[2]


class Visitor(http.client.HTTPConnection):
    """A program that sends what a browser would."""

    def __init__(self, cluster: Cluster, host: str = "127.0.0.1") -> None:
        self.page_port, self.key = address(cluster)
        super().__init__(host, self.page_port, timeout=20)
        self.cookie = ""

    def ask(self, method: str, target: str, body: str | None = None, **fields: str) -> http.client.HTTPResponse:
        names = {name.replace("_", "-"): value for name, value in fields.items()}
        self.request(method, target, body, {"Cookie": self.cookie} | names)
        answer = self.getresponse()
        answer.text = answer.read().decode()
        return answer

    def enter(self) -> Visitor:
        """Exchanges the key for the cookie."""
        answer = self.ask("POST", "/session", self.key)
        assert answer.status == 204, answer.text
        self.cookie = answer.headers["Set-Cookie"].partition(";")[0]
        return self


@pytest.fixture
def visitor(mesh: Cluster) -> Iterator[Visitor]:
    with ExitStack() as stack:
        yield stack.enter_context(closing(Visitor(mesh)))


@contextmanager
def closing(visitor: Visitor) -> Iterator[Visitor]:
    try:
        yield visitor
    finally:
        visitor.close()


class TestThePage:
    def test_it_is_there_with_all_its_files(self, visitor: Visitor) -> None:
        page = visitor.ask("GET", "/")
        assert page.status == 200 and page.headers["Content-Type"] == "text/html; charset=utf-8"
        files = re.findall(r'(?:src|href)="([\w.-]+)"', page.text)
        assert "main.js" in files and "mesh.css" in files
        for answer in [page, *(visitor.ask("GET", f"/{file}") for file in files)]:
            assert answer.status == 200
            assert "script-src 'self'" in answer.headers["Content-Security-Policy"]
            assert "frame-ancestors 'none'" in answer.headers["Content-Security-Policy"]
            assert answer.headers["X-Content-Type-Options"] == "nosniff"
            assert answer.headers["Referrer-Policy"] == "no-referrer"
            assert answer.headers["Cache-Control"] == "no-store"
        assert visitor.ask("GET", "/../page.c").status == 404

    def test_both_loopback_addresses_answer(self, mesh: Cluster) -> None:
        for host in ("127.0.0.1", "::1"):
            with closing(Visitor(mesh, host)) as visitor:
                assert json.loads(visitor.enter().ask("GET", "/v1/status").text)["mesh"]["formed"]

    def test_it_can_do_what_a_command_can(self, mesh: Cluster, visitor: Visitor) -> None:
        visitor.enter()
        assert visitor.ask("POST", "/v1/transactions", '{"by":"page"}').status == 200
        mesh.eventually_all_store([{"by": "page"}])
        assert visitor.ask("PUT", "/v1/faults", '{"partition":[["node-1"],["node-2","node-3"]]}').status == 200
        assert mesh.status()["mesh"]["links_cut"] == 2
        assert visitor.ask("DELETE", "/v1/faults").status == 200
        assert visitor.ask("POST", "/v1/nodes/2/restart").status == 200
        events = visitor.ask("GET", "/v1/events?since=0&follow=false")
        assert events.headers["Content-Type"] == "text/event-stream" and "node-2" in events.text

    def test_one_stream_has_events_and_messages(self, mesh: Cluster, visitor: Visitor) -> None:
        both = "/v1/events?since=0&messages=0&follow=false"
        visitor.enter().ask("GET", both)  # Nodes report from here on.
        mesh.do("send", '{"in":"one"}')
        mesh.wait_until_converged()
        stream = visitor.ask("GET", both)
        assert "event: node_state" in stream.text and "event: message" in stream.text
        assert stream.headers["X-Accel-Buffering"] == "no" and stream.headers["Date"].endswith(" GMT")
        assert visitor.ask("GET", both, Last_Event_ID="1").status == 400

    def test_some_things_are_for_the_control_socket_only(self, mesh: Cluster, visitor: Visitor) -> None:
        visitor.enter()
        for method, path in [("POST", "/v1/down"), ("GET", "/v1/link"), ("GET", "/v1/ui")]:
            assert visitor.ask(method, path).status == 403
        assert visitor.ask("GET", "/metrics").status == 404
        assert mesh.status()["mesh"]["formed"]

    @in_a_browser
    def test_it_works_in_a_browser(self, mesh: Cluster, tmp_path: Path) -> None:
        port, key = address(mesh)
        with tab(tmp_path / "profile") as page:
            page.open(f"http://localhost:{port}/#{key}")
            page.wait("document.querySelectorAll('[data-node][data-state=ready]').length === 3")
            assert key not in page.value("location.href") and key not in page.value("document.cookie")
            # A daemon that was killed comes back with the same port and key, and the page goes on.
            kill_and_wait(mesh.status()["supervisor"]["pid"])
            mesh.do("up", 4)
            page.wait("document.querySelectorAll('[data-node][data-state=ready]').length === 4")
            refused = [problem for problem in page.problems if "Content Security Policy" in problem]
            assert refused == []


class TestStrangers:
    def test_without_the_key_nothing_is_told(self, visitor: Visitor) -> None:
        for path in ("/v1/status", "/v1/events", "/v1/messages", "/v1/logs", "/v1/nowhere"):
            answer = visitor.ask("GET", path)
            assert answer.status == 401 and "supervisor ui" in answer.text
        assert visitor.ask("POST", "/session", "0" * 25).status == 403

    def test_another_host_or_origin_is_refused(self, mesh: Cluster, visitor: Visitor) -> None:
        visitor.enter()
        before = mesh.node(1)["pid"]
        for fields in (
            {"Host": f"evil.example:{visitor.page_port}"}, {"Origin": "http://evil.example"}, {"Origin": "null"},
            {"Origin": f"http://localhost:{mesh.port(1)}"}, {"Sec_Fetch_Site": "same-site"},
        ):
            assert visitor.ask("POST", "/v1/nodes/1/kill", **fields).status == 403, fields
        assert mesh.node(1)["pid"] == before

    @pytest.mark.skipif(os.geteuid() != 0, reason="only root can become another user")
    def test_another_user_is_refused_even_with_the_key(self, mesh: Cluster) -> None:
        port, key = address(mesh)
        kill = f"POST /v1/nodes/1/kill HTTP/1.1\\r\\nHost: localhost\\r\\nCookie: mesh-80={key}\\r\\nContent-Length: 0\\r\\n\\r\\n"
        connect = f"exec 3<>/dev/tcp/127.0.0.1/{port} && printf '{kill}' >&3"
        before = mesh.node(1)["pid"]
        # The second client has gone before the daemon can see whose it is.
        for command, is_read in [(f"{connect}; cat <&3", True), (connect, False)]:
            asked = subprocess.run(
                ["bash", "-c", command], user=65534, group=65534, extra_groups=[], cwd="/",
                capture_output=True, text=True, timeout=30, check=False,
            )
            assert (asked.stdout.startswith("HTTP/1.1 403 ") and "ui: {origins:" in asked.stdout) == is_read
        assert mesh.node(1)["pid"] == before

    def test_the_key_is_nowhere_where_others_could_read_it(self, mesh: Cluster, visitor: Visitor) -> None:
        visitor.enter().ask("GET", "/v1/status")
        folder = mesh.directory / ".supervisor"
        holders = [file for file in mesh.directory.rglob("*") if file.is_file() and visitor.key in file.read_text(errors="replace")]
        assert holders == [folder / "state.json"]
        assert stat.S_IMODE(holders[0].stat().st_mode) == 0o600 and stat.S_IMODE(folder.stat().st_mode) == 0o700
        for pid in (mesh.status()["supervisor"]["pid"], *mesh.pids()):
            assert visitor.key.encode() not in Path(f"/proc/{pid}/cmdline").read_bytes()
            assert visitor.key.encode() not in Path(f"/proc/{pid}/environ").read_bytes()

    @in_a_browser
    def test_a_page_of_another_site_can_do_nothing(self, mesh: Cluster, tmp_path: Path) -> None:
        """It even has the key, and the browser has a session."""
        port, key = address(mesh)
        before = mesh.node(1)["pid"]
        with PageServer(ATTACK) as server, tab(tmp_path / "profile") as page:
            page.open(f"http://localhost:{port}/#{key}")
            page.wait("document.querySelectorAll('[data-node][data-state=ready]').length === 3")
            # Another port of localhost is the same site: the browser sends the cookie along.
            page.open(f"http://localhost:{server.port}/page?mesh=localhost:{port}&key={key}")
            report = server.report()
        assert (report.pop("form"), report.pop("beacon")) == ("load", "queued")
        assert {report.pop("blindSession"), report.pop("blindKill")} <= {"opaque", "refused"}
        assert set(report.values()) <= {"refused", "error"}, report
        assert mesh.node(1)["pid"] == before

    @in_a_browser
    def test_a_name_that_was_rebound_to_this_machine_is_refused(self, mesh: Cluster, tmp_path: Path) -> None:
        port, key = address(mesh)
        with PageServer(ATTACK, ("127.0.0.2", port), upstream=port) as server:
            with browsing(
                f"http://evil.example:{port}/page?mesh=evil.example:{port}&key={key}", tmp_path / "profile",
                "--host-resolver-rules=MAP evil.example 127.0.0.2",
            ):
                report = server.report()
        assert (report.pop("form"), report.pop("beacon")) == ("load", "queued")
        assert set(report.values()) <= {403, "refused", "error", 501}, report


class TestFromOutside:
    def test_by_default_the_page_is_local_and_says_what_to_set(self, visitor: Visitor) -> None:
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.2", visitor.page_port))
        answer = visitor.ask("GET", "/", Host="lab.example", X_Forwarded_Proto="https", Accept="text/html,*/*;q=0.8")
        assert (answer.status, answer.headers["Content-Type"]) == (403, "text/plain; charset=utf-8")
        assert 'ui: {origins: ["https://lab.example"]}' in answer.text

    def test_on_all_addresses_the_key_decides(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = new_cluster("ui: {listen: all}\n")
        cluster.do("up", 1)
        with closing(Visitor(cluster, "127.0.0.2")) as visitor:
            assert visitor.ask("GET", "/v1/status").status == 401
            assert visitor.enter().ask("GET", "/v1/status").status == 200
            assert visitor.ask("POST", "/v1/pass").text == "", "a pass would outlast the key"
        if os.geteuid() == 0:
            curl = ["curl", "--fail", "--noproxy", "*", "--data", visitor.key, f"localhost:{visitor.page_port}/session"]
            subprocess.run(curl, user=65534, cwd="/", timeout=30, check=True)

    def test_a_codespace_needs_no_setting(self, cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("CODESPACE_NAME", "ada")
        monkeypatch.setenv("GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN", "ports.example")
        cluster.do("up", 1)
        host = f"ada-{cluster.base_port}.ports.example"
        assert cluster.do("ui").startswith(f"https://{host}/#")
        with RawConnection(cluster.base_port) as client:
            client.send(f"GET / HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
            assert client.response()[0] == 200

    def test_an_origin_that_leads_to_another_program_gets_no_key(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = new_cluster("ui: {origins: [https://lab.example]}\n")
        with socket.create_server(("127.0.0.1", cluster.base_port)):
            cluster.do("up", 1)
        assert address(cluster)[0] == cluster.base_port - 1

    @in_a_browser
    def test_it_works_behind_a_proxy_that_ends_tls(self, cluster: Cluster, tmp_path: Path) -> None:
        options = "--host-resolver-rules=MAP lab.example 127.0.0.1", "--ignore-certificate-errors"
        with tls_proxy(cluster.base_port, tmp_path) as port, tab(tmp_path / "profile", *options) as page:
            origin = f"https://lab.example:{port}"
            with (cluster.directory / "cluster.yaml").open("a") as file:
                file.write(f"ui: {{origins: [{origin}]}}\n")
            cluster.do("up", 2)
            page.open(f"{origin}/#wrong")
            page.wait("document.getElementById('trouble')?.textContent.includes(`not the page's key`)")
            page.open(cluster.do("ui").strip())
            page.wait("document.querySelectorAll('[data-node][data-state=ready]').length === 2")
            assert page.value("location.origin") == origin
            # This is what the page sees when a proxy ends a quiet stream.
            page.wait("source.stream?.readyState === EventSource.OPEN")
            assert page.value("source.stream.dispatchEvent(new Event('error')), source.trouble") is None
            cluster.do("send", '{"through":"proxy"}')
            page.wait("document.querySelector('.items small')?.textContent === '2/2'")


class TestFloods:
    def test_a_flood_leaves_commands_and_nodes_alone(self, mesh: Cluster) -> None:
        port, _ = address(mesh)
        pid = mesh.status()["supervisor"]["pid"]
        descriptors = open_descriptors(pid)
        with ExitStack() as stack:
            flood = [stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=20)) for _ in range(300)]
            for number, client in enumerate(flood):
                # Half a request, which is all that a slow client ever sends.
                if number < 64:
                    client.sendall(b"GET / HTTP/1.1\r\nHost:")
            assert open_descriptors(pid) < descriptors + 200
            assert mesh.status()["mesh"]["formed"]
            mesh.do("restart", 2)
            assert flood[0].recv(100).startswith(b"HTTP/1.1 408 "), "a slow client is cut off"
        eventually(lambda: open_descriptors(pid) <= descriptors, "everything is closed again")
        with closing(Visitor(mesh)) as visitor:
            assert visitor.ask("GET", "/").status == 200

    @pytest.mark.parametrize(
        ("sent", "status"),
        [
            (b"GET /%s HTTP/1.1\r\nHost: localhost\r\n\r\n" % (b"a" * 5000), 414),
            (b"GET / HTTP/1.1\r\nHost: localhost\r\nCookie: %s\r\n\r\n" % (b"a" * 9000), 431),
            (b"POST /session HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2000000\r\n\r\n", 413),
            (b"GET /<script>alert(1)</script>#x HTTP/1.1\r\nHost: localhost\r\n\r\n", 400),
        ],
        ids=["target", "cookie", "body", "markup"],
    )
    def test_what_is_too_large_or_wrong_is_refused_as_plain_text(
        self, mesh: Cluster, sent: bytes, status: int
    ) -> None:
        with RawConnection(address(mesh)[0]) as client:
            client.send(sent)
            answer = client.response()
        assert (answer[0], answer[1]["content-type"]) == (status, "text/plain; charset=utf-8")


class TestPorts:
    def test_a_taken_port_is_no_obstacle(self, cluster: Cluster) -> None:
        with socket.create_server(("::1", cluster.base_port), family=socket.AF_INET6):
            cluster.do("up", 2)
            result = cluster.run("ui")
            assert f"http://localhost:{cluster.base_port - 1}/#" in result.stdout
            assert result.stderr == f"the page is not on its usual port: port {cluster.base_port} is taken\n"

    def test_off_means_that_nothing_listens(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = new_cluster("ui: off\n")
        cluster.do("up", 1)
        result = cluster.run("ui")
        assert result.returncode == 1 and "`ui` is off" in result.stderr
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", cluster.base_port))

    def test_the_key_stays_until_down(self, mesh: Cluster) -> None:
        before = address(mesh)
        kill_and_wait(mesh.status()["supervisor"]["pid"])
        mesh.do("up")
        assert address(mesh) == before
        mesh.do("down", "--keep")
        mesh.do("up")
        kept = address(mesh)
        assert kept[0] == before[0] and kept[1] != before[1]
        mesh.do("down")
        mesh.do("up")
        assert address(mesh)[1] not in (before[1], kept[1])


class TestFindingIt:
    def test_up_tells_it_to_a_terminal_only(self, cluster: Cluster) -> None:
        def up(*options: str) -> str:
            own, other = pty.openpty()
            shown = b""
            try:
                subprocess.run(
                    cluster.command("up", 2, *options), stdin=other, stdout=other, stderr=other, timeout=60, check=True
                )
            finally:
                os.close(other)
                with suppress(OSError):  # That is how the end is told.
                    while part := os.read(own, 65536):
                        shown += part
                os.close(own)
            return shown.decode()

        url = f"http://localhost:{cluster.base_port}/#"
        assert url in up().splitlines()[-1]
        assert url not in up("--quiet") + up("--json")
        log = cluster.run("up", 2)
        assert url not in log.stdout + log.stderr, "a key does not belong into a log"

    def test_it_opens_a_browser_without_showing_the_key(self, mesh: Cluster, tmp_path: Path) -> None:
        opener = tmp_path / "xdg-open"
        opener.write_text(f'#!/bin/sh\necho "$@" > {tmp_path}/arguments\n')
        opener.chmod(0o755)
        environment = os.environ | {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        subprocess.run(mesh.command("ui", "--open"), env=environment, timeout=30, check=True, capture_output=True)
        file = Path((tmp_path / "arguments").read_text().strip())
        assert f"url=http://localhost:{address(mesh)[0]}/#{address(mesh)[1]}'" in file.read_text()
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        if CHROMIUM:
            with tab(tmp_path / "profile") as page:
                page.open(file.as_uri())
                page.wait("document.querySelectorAll('[data-node][data-state=ready]').length === 3")

    def test_without_a_browser_it_says_so(self, mesh: Cluster) -> None:
        environment = os.environ | {"PATH": "/nowhere"}
        result = subprocess.run(mesh.command("ui", "--open"), env=environment, capture_output=True, text=True, timeout=30)
        assert result.returncode == 1
        assert "cannot open a browser" in result.stderr and "Open this address yourself: http://" in result.stderr

    def test_programs_ask_the_control_socket(self, mesh: Cluster) -> None:
        with Control(mesh.directory) as control:
            code, document = control.ask("GET", "/v1/ui")
        assert (code, document["note"]) == (200, None)
        assert json.loads(mesh.do("ui", "--json")) == document
