"""Shows that a deposed leader of a JetStream stream keeps its uncommitted message in place of an acknowledged one.

Exits with 0 if it does, and if all replicas agree in the control, which has the same kills and no uncommitted message.
"""

import json
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

#: The ports for clients. Each server listens for its peers 100 above.
PORTS = (14201, 14202, 14203)
STREAM = json.dumps({"name": "S", "subjects": ["s"], "num_replicas": 3})
MAX_TRIES = 5
TIMEOUT_SECONDS = 90


def wait_for(event: str, has_happened: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not has_happened():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {event}")
        time.sleep(0.02)


class Server:
    def __init__(self, port: int, cleanup: ExitStack) -> None:
        self.port = port
        self.folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        self.start()
        cleanup.callback(self.kill)

    def start(self) -> None:
        routes = ",".join(f"nats://127.0.0.1:{port + 100}" for port in PORTS if port != self.port)
        options = f"--name={self.port} --addr=127.0.0.1 --port={self.port} --log=log --jetstream --store_dir=."
        options += f" --cluster_name=test --cluster=nats://127.0.0.1:{self.port + 100} --routes={routes}"
        self.process = subprocess.Popen(["nats-server", *options.split()], cwd=self.folder)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def request(self, subject: str, body: str = "") -> dict[str, Any]:
        """Returns JetStream's answer. The result is empty after an error, or a second without an answer."""
        inbox = f"inbox.{time.monotonic_ns()}"
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=1) as link, link.makefile() as lines:
                link.sendall(f"CONNECT {{}}\r\nSUB {inbox} 1\r\nPUB {subject} {inbox} {len(body)}\r\n{body}\r\n".encode())
                answer = json.loads(next((line for line in lines if line.startswith("{")), "{}"))
        except OSError:
            return {}
        return {} if "error" in answer else answer

    def leads(self) -> bool:
        return bool(self.request("$JS.API.STREAM.INFO.S").get("cluster", {}).get("leader") == str(self.port))

    def messages(self) -> list[str]:
        """Reads this replica's own files, because only the leader answers a request for messages."""
        blocks = sorted(self.folder.glob("jetstream/*/streams/S/msgs/*.blk"))
        return re.findall(r"<<([a-z]+)>>", "".join(block.read_text("latin-1") for block in blocks))


def replicate(message: str, servers: list[Server]) -> None:
    """Returns when the message has been acknowledged, and all these servers have stored it."""
    wait_for(f"an acknowledgement of '{message}'", lambda: servers[0].request("s", f"<<{message}>>"))
    wait_for(f"the replicas to store '{message}'", lambda: all(message in server.messages() for server in servers))


def replica_loses_message(label: str, publishes_stale: bool) -> bool:
    with ExitStack() as cleanup:
        servers = [Server(port, cleanup) for port in PORTS]
        wait_for("the stream", lambda: servers[0].request("$JS.API.STREAM.CREATE.S", STREAM))
        replicate("first", servers)
        *followers, old_leader = sorted(servers, key=Server.leads)

        for server in followers:
            server.kill()
        if publishes_stale:
            old_leader.request("s", "<<stale>>")  # Without a quorum, this request times out.
        old_leader.kill()

        for server in followers:
            server.start()
        replicate("acknowledged", followers)
        old_leader.start()
        wait_for("the old leader to catch up", lambda: len(old_leader.messages()) >= len(followers[0].messages()))
        replicate("last", servers)

        print(f"{label}:")
        for server in *followers, old_leader:
            print(f"  {'old leader' if server is old_leader else 'follower'}: {' '.join(server.messages())}")
        return any("acknowledged" not in server.messages() for server in servers)


if __name__ == "__main__":
    subprocess.run(["nats-server", "--version"], check=True)
    is_shown = any(replica_loses_message("the leader dies with a stale message", publishes_stale=True) for _ in range(MAX_TRIES))
    is_control_clean = not replica_loses_message("control, it dies without one", publishes_stale=False)
    sys.exit(0 if is_shown and is_control_clean else 1)
