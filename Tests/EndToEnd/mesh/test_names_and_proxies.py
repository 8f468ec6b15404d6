"""Nodes behind nginx, and nodes that share a name. Each test has a network and an /etc/hosts of its own."""

from __future__ import annotations

import hmac
import http.client
import json
import re
import shutil
import socket
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect

from cluster import SUPERVISOR, SUPPORT
from eventually import eventually
from hosts import only_loopback

NGINX = shutil.which("nginx") or shutil.which("/usr/sbin/nginx")
SECRET, TOKEN = "s" * 32, "t" * 32
BEARER = {"Authorization": f"Bearer {TOKEN}"}
UPGRADE = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "A" * 22 + "=="}
PROXY = "ws://10.77.0.9:8080"
FORWARD_UPGRADE = "proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"
WEBSOCKET = f"proxy_http_version 1.1; {FORWARD_UPGRADE}"
TO_NODE = "proxy_pass http://10.77.0.1:4001;"


def wait_for_listener(host: str, port: int) -> None:
    def accepts() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((host, port)) == 0

    eventually(accepts, f"{host}:{port} listens")


def ask(path: str, fields: dict[str, str], method: str = "GET") -> http.client.HTTPResponse:
    """Sends a request to node 1, on a new connection over the loopback."""
    with closing(http.client.HTTPConnection("127.0.0.1", 4001, timeout=20)) as connection:
        connection.request(method, path, headers=fields)
        return connection.getresponse()


class Site:
    """Runs nodes and proxies. Node N listens at 10.77.0.N and 127.0.0.N, and starts with one transaction."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self.folder = folder
        self.stack = stack
        subprocess.run("ip address add 10.77.0.1/24 dev lo".split(), check=True)
        for name, text in {"secret": SECRET, "other-secret": "o" * 32, "token": TOKEN, "hosts": ""}.items():
            (folder / name).write_text(text)

    def start(self, name: str, command: list[str]) -> None:
        launcher = ["unshare", "--mount", "sh", "-c", 'mount --bind hosts /etc/hosts && exec "$@"', "sh"]
        with (self.folder / f"{name}.log").open("w") as log:
            process = subprocess.Popen(launcher + command, cwd=self.folder, stdout=log, stderr=log)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)

    def name(self, name: str, *numbers: int) -> None:
        (self.folder / "hosts").write_text("".join(f"10.77.0.{number} {name}\n" for number in numbers))

    def node(self, number: int, **settings: str) -> None:
        name = f"node-{number}"
        (self.folder / name).mkdir()
        (self.folder / name / "transactions.json").write_text(json.dumps([{"on": name}]))
        usual = {"PORT": "4001", "NODE_ID": name, "BIND": f"10.77.0.{number},127.0.0.{number}", "ADVERTISE": f"ws://10.77.0.{number}:4001"}
        if "INSECURE" not in settings:
            usual |= {"MESH_SECRET_FILE": "secret", "CLIENT_TOKEN_FILE": "token"}
        variables = [f"{key}={value}" for key, value in (usual | settings).items()]
        self.start(name, ["env", "-i", *variables, str(SUPERVISOR.with_name("node-worker")), name])
        self.logs(number, "started")

    def nginx(self, servers: str) -> None:
        if NGINX is None:
            pytest.skip("needs nginx")
        config = self.folder / "nginx.conf"
        config.write_text(f"daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {servers} }}")
        self.start("nginx", [NGINX, "-e", "stderr", "-p", str(self.folder), "-c", str(config)])

    def proxy(self, location: str) -> None:
        self.nginx(f"""
            upstream kept {{ server 10.77.0.1:4001; keepalive 4; }}
            upstream balanced {{ server 10.77.0.1:4001; server 10.77.0.3:4001; }}
            server {{ listen 8080; location / {{ {location} }} }}""")
        wait_for_listener("10.77.0.9", 8080)

    def logs(self, number: int, text: str) -> None:
        def has_logged() -> bool:
            assert text in (self.folder / f"node-{number}.log").read_text()
            return True

        eventually(has_logged, f"node {number} logs {text}")

    def converge(self, *numbers: int) -> None:
        pools = [self.folder / f"node-{number}/transactions.json" for number in numbers]
        eventually(lambda: all(f"node-{number}" in pool.read_text() for pool in pools for number in numbers), f"{numbers} converge", 60)


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with only_loopback(), ExitStack() as stack:
        yield Site(tmp_path, stack)


class TestClients:
    def test_every_client_needs_the_token(self, site: Site) -> None:
        site.node(1)
        assert ask("/healthz", {}).status == 200
        assert ask("/readyz", {}).status == 200
        assert ask("/status", {}).status == 401
        assert ask("/feed", {}).status == 401
        assert ask(f"/transactions/{'0' * 64}", {}).status == 401
        assert ask("/feed", BEARER).status == 200
        assert ask("/", UPGRADE).status == 401
        assert ask("/status", BEARER).status == 200

    def test_the_token_does_not_make_a_peer(self, site: Site) -> None:
        site.node(1)
        for path in ["/handshake", "/gossip", "/broadcast"]:
            assert ask(path, BEARER | {"Gossip-Link": "x"}, "POST").status == 403
        with connect("ws://127.0.0.1:4001", additional_headers=BEARER, proxy=None) as client:
            client.send('{"type":"HANDSHAKE","data":[]}')
            with pytest.raises(ConnectionClosed, match="only nodes that know"):
                client.recv(20)

    def test_a_node_with_a_token_trusts_no_local_server(self, site: Site) -> None:
        site.node(1, INSECURE="true")
        site.node(2, KNOWN_PEERS="ws://127.0.0.1:4001")
        site.logs(2, "it has no secret")


class TestPeersBehindProxies:
    @pytest.mark.parametrize("location", [
        TO_NODE,
        f"{TO_NODE} proxy_set_header Host $host;",
        f"{TO_NODE} proxy_set_header Host $http_host;",
        f"{TO_NODE} keepalive_timeout 0;",
        "proxy_pass http://127.0.0.1:4001; proxy_set_header X-Forwarded-For $remote_addr;",
        "proxy_pass http://kept;",
    ])
    def test_nodes_link(self, site: Site, location: str) -> None:
        site.node(1, ADVERTISE=PROXY)
        site.proxy(WEBSOCKET + location)
        site.node(2, ADVERTISE="none", KNOWN_PEERS=PROXY)
        site.converge(1, 2)

    @pytest.mark.parametrize(("location", "secret", "cause"), [
        (WEBSOCKET + TO_NODE, "other-secret", "another secret"),
        (TO_NODE, "secret", "forward Upgrade"),
        (f"{TO_NODE} proxy_http_version 1.0; {FORWARD_UPGRADE}", "secret", "over HTTP/1.1"),
        (f"{WEBSOCKET} {TO_NODE} proxy_set_header Authorization '';", "secret", "forward Authorization"),
        (f"{WEBSOCKET} proxy_pass http://balanced;", "secret", "a single node"),
    ])
    def test_the_log_names_the_cause(self, site: Site, location: str, secret: str, cause: str) -> None:
        site.node(1, ADVERTISE=PROXY)
        site.node(3, ADVERTISE=PROXY)
        site.proxy(location)
        site.node(2, ADVERTISE="none", KNOWN_PEERS=PROXY, MESH_SECRET_FILE=secret)
        site.logs(2, cause)

    def test_only_an_allowed_proxy_can_pass_a_proof_on(self, site: Site) -> None:
        site.node(1, ALLOWED_HOSTS="10.77.0.9:8080")
        site.proxy(WEBSOCKET + TO_NODE)
        site.node(2, KNOWN_PEERS=PROXY)
        site.node(3, KNOWN_PEERS="ws://10.77.0.8:8080")
        site.converge(1, 2)
        site.logs(3, "403 Forbidden")

    def test_a_proof_opens_one_link(self, site: Site) -> None:
        site.node(1)
        fields = UPGRADE | {"Host": "10.77.0.1:4001", "Authorization": 'Mesh node="eA=="'}
        node, nonce = re.findall('"(.*?)"', ask("/", fields).headers["WWW-Authenticate"])
        lines = "\n".join(["dialler", "eA==", node, fields["Host"], "1", nonce])
        proof = hmac.new(SECRET.encode(), lines.encode(), "sha256").hexdigest()
        fields["Authorization"] += f', host="10.77.0.1:4001", nonce="1", proof="{proof}"'
        assert [ask("/", fields).status for _ in range(2)] == [101, 401]

    def test_tls_as_in_the_guide(self, site: Site) -> None:
        guide = (SUPPORT.parents[1] / "docs/guide/deploying.md").read_text()
        inbound, outbound = re.findall("```nginx(.*?)```", guide, re.DOTALL)
        certify = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=a.example -keyout a.example.key -out a.example.crt"
        subprocess.run(certify.split(), cwd=site.folder, check=True, capture_output=True)
        site.name("a.example", 1)
        # Both machines share one loopback here, so node 1 leaves 127.0.0.1 to the proxy of node 2.
        # A proxy that serves several names has to be told in the handshake which one is meant.
        others = "server { listen 443 ssl default_server; ssl_reject_handshake on; }"
        site.nginx(others + inbound.replace("127.0.0.1", "127.0.0.9") + outbound)
        site.node(1, BIND="127.0.0.9", ADVERTISE="ws://localhost:4001")
        site.node(2, ADVERTISE="none", KNOWN_PEERS="ws://localhost:4001")
        site.converge(1, 2)
        context = ssl.create_default_context(cafile=site.folder / "a.example.crt")
        context.check_hostname = False
        for fields, status in [({}, 401), (BEARER, 200)]:
            with closing(http.client.HTTPSConnection("a.example", context=context, timeout=20)) as client:
                client.sock = context.wrap_socket(socket.create_connection(("10.77.0.1", 443), 20), server_hostname="a.example")
                client.request("GET", "/transactions", headers=fields)
                assert client.getresponse().status == status


class TestSharedNames:
    SETTINGS = {"KNOWN_PEERS": "ws://mesh.test:4001", "ALLOWED_HOSTS": "mesh.test"}

    @pytest.mark.parametrize("settings", [
        {}, {"INSECURE": "true"}, {"TOPOLOGY": "partial"}, {"INSECURE": "true", "KNOWN_PEERS": "http://mesh.test:4001"},
    ])
    def test_a_later_pair_joins_the_first(self, site: Site, settings: dict[str, str]) -> None:
        site.name("mesh.test", 1, 2, 3, 4)
        for pair in [(3, 4), (1, 2)]:
            for number in pair:
                site.node(number, **self.SETTINGS | settings)
            site.converge(*pair)
        site.converge(1, 2, 3, 4)

    def test_two_meshes_merge_when_the_name_lists_both(self, site: Site) -> None:
        site.name("mesh.test", 1, 2)
        site.node(1, **self.SETTINGS)
        site.node(2, **self.SETTINGS)
        site.node(3, ALLOWED_HOSTS="mesh.test")
        site.converge(1, 2)
        site.name("mesh.test", 1, 2, 3)
        site.converge(1, 2, 3)

    def test_an_address_that_accepts_and_hangs_is_passed_over(self, site: Site) -> None:
        site.name("mesh.test", 8, 1)
        with socket.create_server(("10.77.0.8", 4001)):
            site.node(1, ALLOWED_HOSTS="mesh.test")
            site.node(2, **self.SETTINGS)
            site.converge(1, 2)
