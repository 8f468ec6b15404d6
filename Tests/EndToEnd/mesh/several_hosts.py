"""Five hosts that know each other by name and share a secret, and a sixth that does not. Run by test_several_hosts.py.

Prints a line for each thing that was seen.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path

from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from eventually import eventually
from network import Host, NameServer, Network

PORT = 4000
FOLDER = Path.cwd()
TOKEN = "0123456789abcdef0123456789abcdef"
KNOWN_PEERS = ",".join(f"ws://{name}.mesh:{PORT}" for name in ["a", "late", "e"])


class Node:
    """A node on a host, which its peers know by a name."""

    def __init__(self, host: Host, name: str, **settings: str) -> None:
        self.host, self.name = host, name
        self.folder = FOLDER / f"{name}-{host.address}"
        self.folder.mkdir(exist_ok=True)
        environment = {
            "PORT": str(PORT), "BIND": "0.0.0.0", "ADVERTISE": f"ws://{name}.mesh:{PORT}", "NODE_ID": self.folder.name,
            "KNOWN_PEERS": KNOWN_PEERS, "ALLOWED_HOSTS": "service.mesh", "MESH_SECRET_FILE": str(FOLDER / "secret"),
            "CLIENT_TOKEN_FILE": str(FOLDER / "token"), **settings,
        }
        with (self.folder / "log").open("w") as log:
            self.process = host.run(
                lambda: subprocess.Popen([sys.argv[1], str(self.folder)], env=environment, stdout=log, stderr=log)
            )

    def ask(self, path: str, sender: Host | None = None, **fields: str) -> bytes:
        """The node's answer to somebody on its own host, or on another one."""
        address = f"http://{self.host.address if sender else 'localhost'}:{PORT}{path}"
        request = urllib.request.Request(address, headers={"Host": f"{self.name}.mesh:{PORT}", **fields})

        def read() -> bytes:
            with urllib.request.urlopen(request, timeout=5) as answer:
                return answer.read()

        return (sender or self.host).run(read)

    def sees(self, count: int) -> None:
        def is_linked() -> bool:
            try:
                return len(json.loads(self.ask("/status", Authorization=f"Bearer {TOKEN}"))["peers"]) == count
            except OSError as error:
                raise AssertionError(str(error)) from None

        eventually(is_linked, f"{self.folder.name} sees {count} peers", 40)

    def log(self) -> str:
        return (self.folder / "log").read_text()

    def kill(self) -> None:
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()


def refusal(node: Node, stranger: Host, path: str) -> int:
    try:
        node.ask(path, stranger)
    except urllib.error.HTTPError as error:
        return error.code
    return 200


def meet(node: Node, stranger: Host) -> None:
    """A stranger tries everything that could get it into the mesh, or have a node dial an address of its choice."""
    print("stranger reads:", *(refusal(node, stranger, path) for path in ["/status", "/transactions", "/metrics", "/healthz"]))

    def join(path: str) -> int:
        try:
            with connect(f"ws://{node.name}.mesh:{PORT}{path}", proxy=None):
                return 101
        except InvalidStatus as error:
            return error.response.status_code

    print("stranger joins:", *(stranger.run(lambda path=path: join(path)) for path in ["/", "/healthz"]))
    handshake = json.dumps({"type": "HANDSHAKE", "data": [f"ws://{stranger.address}:{PORT}"]}).encode()
    for path in ["/handshake", "/broadcast", "/gossip"]:
        request = urllib.request.Request(
            f"http://{node.host.address}:{PORT}{path}", handshake, {"Host": f"{node.name}.mesh", "Gossip-Link": "x"}
        )
        try:
            stranger.run(lambda request=request: urllib.request.urlopen(request, timeout=5))
            print("stranger posts: accepted")
        except urllib.error.HTTPError as error:
            print("stranger posts:", error.code)
    authorization = {"Authorization": f"Bearer {TOKEN}"}
    print("client with the token reads:", node.ask("/transactions", stranger, **authorization).decode().strip())


def main() -> None:
    (FOLDER / "secret").write_text(f"{os.urandom(32).hex()}\n")
    (FOLDER / "other").write_text(f"{os.urandom(32).hex()}\n")
    (FOLDER / "token").write_text(f"{TOKEN}\n")
    hosts = [Host(f"10.77.0.{number}") for number in range(1, 8)]
    network = Network(hosts)
    stranger = hosts[6]
    server = NameServer(hosts[0])
    names = dict(zip("abde", (host.address for host in hosts)))
    server.names.update({f"{name}.mesh": address for name, address in names.items()})
    nodes = [Node(host, name) for host, name in zip(hosts, names)]
    try:
        for node in nodes:
            node.sees(3)
        print("found by name")

        eventually(lambda: "cannot find the host late.mesh" in nodes[0].log(), "a warning", 40)
        print("warned of a name that does not exist")
        server.names["late.mesh"] = hosts[4].address
        nodes.append(Node(hosts[4], "late"))
        nodes[0].sees(4)
        print("found a name that appeared later")

        hosts[4].is_plugged_in = False
        server.names["late.mesh"] = hosts[5].address
        nodes[4].kill()
        nodes[4] = Node(hosts[5], "late")
        for node in nodes:
            node.sees(4)
        print("replaced a host that died, under its name")

        network.delay = 0.025
        start = time.monotonic()
        nodes[1].ask("/healthz", hosts[0])
        print("answers take 50 ms and more:", time.monotonic() - start > 0.05)
        nodes[3].kill()
        nodes[0].sees(3)
        nodes[3] = Node(hosts[3], "e")
        for node in nodes:
            node.sees(4)
        print("joined from far away")
        network.delay = 0.0

        meet(nodes[0], stranger)
        server.names["x.mesh"] = stranger.address
        impostor = Node(stranger, "x", MESH_SECRET_FILE=str(FOLDER / "other"))
        eventually(lambda: "its mesh has another secret" in impostor.log(), "the impostor is refused", 40)
        nodes[0].sees(4)
        print("refused a node with another secret")
        impostor.kill()
    finally:
        for node in nodes:
            node.kill()


if __name__ == "__main__":
    main()
