"""A cluster is private: what other users of the machine, and clients without the token, can do."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect
from websockets.typing import Subprotocol

from cluster import Cluster
from eventually import eventually

MakeCluster = Callable[[str], Cluster]

STRANGER = ["setpriv", "--reuid", "54321", "--regid", "54321", "--clear-groups"]
UPGRADE = ["-HUpgrade: websocket", "-HConnection: Upgrade", "-HSec-WebSocket-Version: 13", f"-HSec-WebSocket-Key: {'A' * 22}=="]
TRANSACTION = '{"type":"TRANSACTION","data":{"text":"foreign"}}'
TOKEN = "t" * 32
SECRET_ONLY = "worker: {env: {MESH_SECRET_FILE: ../secret}}"
WITH_TOKEN = "worker: {env: {MESH_SECRET_FILE: ../secret, CLIENT_TOKEN_FILE: ../token}}"
OWN_PROGRAM = "template: none\nmesh: {links: none}\n"

needs_root = pytest.mark.skipif(os.getuid() != 0, reason="acts as another user")


@pytest.fixture
def shared() -> Iterator[MakeCluster]:
    """Makes clusters in directories that every user can read."""
    with ExitStack() as stack:

        def make(config: str) -> Cluster:
            top = Path(tempfile.mkdtemp())
            stack.callback(shutil.rmtree, top)
            top.chmod(0o755)
            cluster = Cluster(top / "mesh", config)
            stack.callback(cluster.close)
            (cluster.directory / "secret").write_text("s" * 32)
            (cluster.directory / "token").write_text(TOKEN + "\n")
            return cluster

        yield make


def status_of(user: list[str], port: int, path: str, *options: str) -> int:
    """Returns the status of an HTTP request, or 0 without an answer."""
    command = ["curl", "-s", "-m", "10", "-o", "/dev/null", "-w", "%{http_code}", f"localhost:{port}{path}", *options]
    return int(subprocess.run(user + command, capture_output=True, text=True, check=False).stdout)


def readable(paths: list[Path]) -> list[str]:
    """Returns the names of the files that another user can read."""
    assert all(path.exists() for path in paths)
    return [path.name for path in paths if subprocess.run([*STRANGER, "test", "-r", path], check=False).returncode == 0]


@needs_root
class TestWithoutToken:
    @pytest.mark.parametrize("config", ["", "wire: all", SECRET_ONLY])
    def test_another_user_gets_only_the_health_checks(self, shared: MakeCluster, config: str) -> None:
        cluster = shared(config)
        cluster.do("up", 2)
        port = cluster.port(1)
        for path in ["/status", "/transactions", f"/transactions/{'0' * 64}", "/feed", "/metrics"]:
            assert status_of(STRANGER, port, path) == 403
        for path in ["/broadcast", "/handshake", "/gossip"]:
            assert status_of(STRANGER, port, path, "-d", TRANSACTION) == 403
        for path in ["/", "/healthz"]:
            assert status_of(STRANGER, port, path, *UPGRADE) == 403
        assert status_of(STRANGER, port, "/transactions", '-HAuthorization: Mesh node="eA=="') in (400, 403)
        assert status_of(STRANGER, port, "/healthz") == 200
        assert status_of(STRANGER, port, "/readyz") == 200
        assert cluster.pool(1) == []
        assert status_of([], port, "/broadcast", "-d", TRANSACTION) == 200

    def test_insecure_in_the_file_lets_everybody_in(self, shared: MakeCluster) -> None:
        cluster = shared("worker: {env: {INSECURE: 'true'}}")
        cluster.do("up", 1)
        assert status_of(STRANGER, cluster.port(1), "/transactions") == 200

    def test_insecure_in_the_shell_does_not(self, shared: MakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("INSECURE", "true")
        cluster = shared("")
        cluster.do("up", 1)
        assert status_of(STRANGER, cluster.port(1), "/transactions") == 403

    def test_a_published_port_does_not_hide_the_user(self, shared: MakeCluster) -> None:
        cluster = shared("")
        port = cluster.outsider_port()
        with (cluster.directory / "cluster.yaml").open("a") as file:
            file.write(f"worker: {{publish: [{port}]}}\n")
        cluster.do("up", 1)
        assert status_of([], port, "/transactions") == 200
        assert status_of(STRANGER, port, "/transactions") == 0

    @pytest.mark.parametrize("scheme", ["ws", "http"])
    def test_a_node_does_not_link_to_the_server_of_another_user(self, shared: MakeCluster, scheme: str) -> None:
        cluster = shared("")
        port = cluster.outsider_port()
        with (cluster.directory / "cluster.yaml").open("a") as file:
            file.write(f"worker: {{env: {{KNOWN_PEERS: '{scheme}://127.0.0.1:{port}'}}}}\n")
        script = (
            f"import socket; server = socket.create_server(('127.0.0.1', {port})); print(flush=True);"
            "server.settimeout(30); print(server.accept()[0].recv(100))"
        )
        with subprocess.Popen([*STRANGER, "/usr/bin/python3", "-c", script], stdout=subprocess.PIPE, text=True) as server:
            assert server.stdout is not None
            server.stdout.readline()
            cluster.do("up", 1, "--no-wait")
            assert server.stdout.read() == "b''\n"


class TestWithToken:
    def test_a_web_page_offers_it_as_a_subprotocol(self, shared: MakeCluster) -> None:
        cluster = shared(WITH_TOKEN)
        cluster.do("up", 1)
        with connect(cluster.address(1), subprotocols=[Subprotocol("bearer"), Subprotocol(TOKEN)], proxy=None) as client:
            assert client.subprotocol == "bearer"
            client.send(TRANSACTION)
            assert json.loads(client.recv(20))["type"] == "SUCCESS"
        for offers in [["bearer"], ["bearer", "x" * 32], [TOKEN]]:
            with pytest.raises(InvalidStatus, match="401"):
                connect(cluster.address(1), subprotocols=[Subprotocol(offer) for offer in offers], proxy=None)

    def test_our_commands_need_no_setting(self, shared: MakeCluster) -> None:
        cluster = shared(WITH_TOKEN)
        cluster.do("up", 3)
        assert status_of([], cluster.port(1), "/transactions") == 401
        cluster.do("send", '{"text":"private"}')
        cluster.wait_until_converged()
        assert "private" in cluster.do("transactions")
        cluster.do("bench", "broadcast", "--seconds", 1)

    def test_check_takes_the_passwords_of_an_address_from_the_shell(self, shared: MakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
        cluster = shared(WITH_TOKEN)
        cluster.do("up", 1)
        monkeypatch.setenv("MESH_SECRET_FILE", str(cluster.directory / "secret"))
        monkeypatch.setenv("CLIENT_TOKEN_FILE", str(cluster.directory / "token"))
        cluster.do("check", "--address", cluster.address(1))


@pytest.mark.parametrize("config", [WITH_TOKEN, "wire: all", f"wire: all\n{WITH_TOKEN}"])
def test_nodes_of_a_temporary_cluster_serve_our_commands(shared: MakeCluster, config: str) -> None:
    cluster = shared(config)
    cluster.do("check", timeout=120)
    hunt = cluster.run("hunt", "--seconds", 3, "--clusters", 1, timeout=120)
    # A hunt gets as far as its faults only if its writes are acknowledged.
    assert hunt.returncode == 0 or "tested too little for a verdict" in hunt.stderr, hunt.stderr


@needs_root
class TestFolders:
    SERVER = (
        "health: {check: none}\nmesh: {links: none}\ntemplate: files\n"
        "worker: {command: 'mkdir -p deep/data; echo x > deep/note; echo x > note; chown nobody deep/data; "
        "exec setpriv --reuid nobody sh $PWD/bin/server.sh $PWD'}"
    )

    def test_those_of_built_in_nodes_are_closed_even_if_an_earlier_release_made_them(self, shared: MakeCluster) -> None:
        cluster = shared("")
        cluster.do("up", 3)
        files = [cluster.folder(number) / name for number in (1, 3) for name in ("transactions.json", "node.log", ".env")]
        assert readable(files) == []
        cluster.do("remove", 3, "--keep")
        cluster.do("down", "--keep")
        subprocess.run(["chmod", "-R", "a+rX", cluster.folder(1), cluster.folder(3)], check=True)
        assert len(readable(files)) == len(files)
        cluster.do("up", 2)
        assert readable(files) == []

    def test_a_server_can_switch_to_another_user(self, shared: MakeCluster) -> None:
        cluster = shared(self.SERVER)
        (cluster.directory / "files/bin").mkdir(parents=True)
        (cluster.directory / "files/bin/server.sh").write_text('ls "$1/bin" > "$1/deep/data/rows" && exec sleep 600\n')
        rows = cluster.folder(1) / "deep/data/rows"
        files = [rows, cluster.folder(1), *(cluster.folder(1) / name for name in ("note", "deep/note", "node.log", ".env"))]

        def check() -> None:
            eventually(lambda: rows.exists() and rows.read_text() == "server.sh\n", "the server has written its data")
            assert readable(files) == []

        cluster.do("up", 1)
        check()
        control = cluster.directory / ".supervisor/control.sock"
        subprocess.run(["curl", "-sf", "--unix-socket", control, "-X", "POST", "localhost/v1/reset"], check=True)
        check()
        cluster.do("down", "--keep")
        rows.write_text("")
        for folder in (cluster.folder(1), rows.parent.parent, rows.parent):
            os.removexattr(folder, "system.posix_acl_default")
        subprocess.run(["chmod", "-R", "a+rX", cluster.folder(1)], check=True)
        cluster.do("up")
        check()


@pytest.mark.parametrize(
    ("address", "config", "notes"),
    [("0.0.0.0", "", 1), ("0.0.0.0", "wire: off", 1), ("127.0.0.1", "", 0), ("0.0.0.0", "hosts: separate", 0)],
)
def test_up_says_once_that_other_machines_can_reach_a_program(shared: MakeCluster, address: str, config: str, notes: int) -> None:
    cluster = shared(f"{OWN_PROGRAM}{config}\nworker: {{command: 'python3 -m http.server --bind {address} --directory public $PORT'}}")
    for expected in (notes, 0):
        result = cluster.run("up", 2)
        assert result.returncode == 0, result.stderr
        assert result.stderr.count("other machines can reach your program") == expected
