"""`send` to programs of the user's own, which are sent a TRANSACTION as any client would send it."""

from __future__ import annotations

import hashlib
import json
import shutil
import sys

import pytest

from cluster import Cluster, MakeCluster
from eventually import eventually
from naive import NAIVE_NODE, wait_until_all_dialled
from transactions import transaction

FAILED = 1

#: Answers like a node that stores before it answers, and refuses negative amounts.
ANSWERING = """
import asyncio, json, os
from websockets.asyncio.server import serve

async def talk(socket):
    async for text in socket:
        amount = json.loads(text)["data"]["amount"]
        await asyncio.sleep(0.01)
        error = {"type": "ERROR", "data": {"info": f"{amount} is negative"}}
        await socket.send(json.dumps({"type": "SUCCESS", "data": {}} if amount >= 0 else error))
    print("closed", socket.close_code, flush=True)

async def main():
    async with serve(talk, "127.0.0.1", int(os.environ["PORT"])):
        await asyncio.Future()

asyncio.run(main())
"""

#: Exits as soon as it has read a message.
CRASHING = ANSWERING.replace("await asyncio.sleep(0.01)", "os._exit(3)")

#: Takes POST /broadcast, and keeps its pool in its file.
HTTP_ONLY = """
import json, os
from http.server import BaseHTTPRequestHandler, HTTPServer

class Node(BaseHTTPRequestHandler):
    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        pool = json.load(open("transactions.json")) + [message["data"]]
        json.dump(pool, open("transactions.json", "w"), indent=2)
        self.send_response(204 if self.path == "/broadcast" else 404)
        self.end_headers()

HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Node).serve_forever()
"""


def identity(data: dict) -> str:
    """The SHA-256 of the canonical form, which for these transactions is JSON with sorted keys and no white space."""
    return hashlib.sha256(json.dumps(data, sort_keys=True, separators=(",", ":")).encode()).hexdigest()


def python_cluster(own_program: MakeCluster, program: str, config: str = "") -> Cluster:
    """One ready node that runs this program."""
    command = f"worker: {{command: ['{sys.executable}', worker.py]}}\n"
    cluster = own_program(command + config, {"worker.py": program, "transactions.json": "[]"})
    cluster.do("up", 1)
    return cluster


@pytest.mark.skipif(shutil.which("node") is None, reason="Node is not installed")
def test_naive_nodes_get_what_is_sent_and_see_a_proper_end(own_program: MakeCluster) -> None:
    files = {
        "index.js": NAIVE_NODE.read_text(),
        "known-peers.json.template": "{{known_peers}}\n",
        "transactions.json": "[]\n",
    }
    cluster = own_program("worker: {command: [node, index.js], env: {NODE_PATH: /usr/share/nodejs}}\n", files)
    cluster.do("up", 3)
    wait_until_all_dialled(cluster, (1, 2, 3), 2)
    first, lines = transaction(), [transaction() for _ in range(100)]
    assert cluster.do("send", json.dumps(first, indent=2)).split() == [identity(first)]
    ids = cluster.do("send", "-", "--node", 2, stdin="".join(json.dumps(data) + "\n" for data in lines)).split()
    assert ids == [identity(data) for data in lines]
    cluster.wait_until_converged()
    assert [data for data in cluster.pool(2) if data != first] == lines, "in the order in which they were sent"
    assert len(cluster.do("send").split()) == 1, "a sample"
    log = cluster.folder(2) / "node.log"
    eventually(lambda: '"event":"closed","code":1000' in log.read_text(), "the connection is closed")
    assert '"code":1006' not in log.read_text()


def test_a_program_that_answers_can_refuse(own_program: MakeCluster) -> None:
    cluster = python_cluster(own_program, ANSWERING)
    good, bad = transaction(), transaction(-5)
    result = cluster.run("send", "-", stdin="".join(json.dumps(data) + "\n" for data in (good, bad, good, bad)))
    assert result.stdout.split() == [identity(good)] * 2
    assert result.stderr.count("node-1 refused the transaction: -5 is negative") == 2
    log = cluster.folder(1) / "node.log"
    eventually(lambda: "closed 1000" in log.read_text(), "the connection is closed")
    assert "ConnectionClosed" not in log.read_text(), "it could answer everything"


def test_a_program_that_dies_of_it_has_confirmed_nothing(own_program: MakeCluster) -> None:
    result = python_cluster(own_program, CRASHING).run("send")
    assert result.returncode == FAILED
    assert "node-1 has not confirmed the transaction" in result.stderr


def test_a_program_that_does_not_answer_is_named_when_time_is_up(own_program: MakeCluster) -> None:
    """One that has never answered is not expected to. This one answers until it gets an amount of 7."""
    hanging = ANSWERING.replace("await asyncio.sleep(0.01)", "await asyncio.sleep(1000 if amount == 7 else 0)")
    lines = "".join(json.dumps(data) + "\n" for data in (transaction(5), transaction(7)))
    result = python_cluster(own_program, hanging).run("send", "-", "--node", 1, "--timeout", "2s", stdin=lines)
    assert result.returncode == 5 and len(result.stdout.split()) == 1
    assert "node-1 has not confirmed the transaction" in result.stderr


def test_a_node_without_websocket_gets_a_request(own_program: MakeCluster) -> None:
    cluster = python_cluster(own_program, HTTP_ONLY, "overrides: {node-1: {websocket: false}}\n")
    sent = [transaction(), transaction()]
    for data in sent:
        assert cluster.do("send", json.dumps(data, indent=2)).split() == [identity(data)]
    assert cluster.pool(1) == sent
    cluster.do("wait", "--converged")
    assert cluster.node(1)["transactions"] == 2


def test_a_program_that_speaks_something_else_is_named_with_what_to_do(own_program: MakeCluster) -> None:
    result = python_cluster(own_program, HTTP_ONLY).run("send")
    assert result.returncode == FAILED
    assert "cannot submit to node-1" in result.stderr
    assert "set overrides.node-1.websocket to false" in result.stderr
