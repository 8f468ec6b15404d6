"""Readers get every acknowledged transaction while nodes are killed, cut off, added and removed, in a seeded order.

SEEDS=3,4,5 runs other seeds.
"""

import http.client
import json
import os
import random
import threading
from contextlib import ExitStack, closing

import pytest

from eventually import eventually
from feeds import Follower, PortRoutes, SocketRoutes
from growing import steady_writes
from raw import RawConnection

pytestmark = pytest.mark.guards_data

SEEDS = [int(seed) for seed in os.environ.get("SEEDS", "1,2").split(",")]
STEPS = 40
MOST_NODES = 5


class UnknownCursor(Exception):
    pass


class ResumingReader(threading.Thread):
    """Does what the guide says: resumes at its cursor, and starts over if that is refused or its node is gone.

    It keeps a list of ids for each start from the beginning. No such list may have an id twice.
    """

    def __init__(self, cluster, members, seed):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.members = members
        self.random = random.Random(seed)
        self.number = self.random.choice(members)
        self.cursor = ""
        self.passes = [[]]
        self.values = set()
        self.is_over = threading.Event()

    def run(self):
        while not self.is_over.is_set():
            try:
                if self.number not in self.members:
                    raise UnknownCursor
                self.read_some(self.random.randint(1, 300))
            except UnknownCursor:
                self.number = self.random.choice(list(self.members))
                self.cursor = ""
                self.passes.append([])
            # RawConnection fails an assertion when the node closes the connection.
            except (OSError, http.client.HTTPException, AssertionError):
                self.is_over.wait(0.01)

    def take(self, entry):
        self.passes[-1].append(entry["id"])
        self.values.add(entry["data"]["write"])
        self.cursor = entry["cursor"]

    def close(self):
        self.is_over.set()
        self.join()


class HTTPReader(ResumingReader):
    routes = PortRoutes

    def read_some(self, count):
        with self.routes(self.cluster, self.number).open("/feed", since=self.cursor, limit=count) as feed:
            if feed.status == 409:
                raise UnknownCursor
            lines = list(feed) if feed.status == 200 else []
        for line in lines:
            self.take(json.loads(line))
        if not lines:
            self.is_over.wait(0.01)


class SocketReader(HTTPReader):
    routes = SocketRoutes


class WebSocketReader(ResumingReader):
    def read_some(self, count):
        with RawConnection(self.cluster.port(self.number)) as client:
            client.upgrade().say(json.dumps({"type": "SUBSCRIBE", "data": {"since": self.cursor}}))
            while count > 0 and client.has_input(within=0.2):
                received = client.answer()
                if received["type"] == "ERROR":
                    raise UnknownCursor
                if received["type"] == "TRANSACTION":
                    self.take(received)
                    count -= 1


def take_random_step(cluster, members, chance):
    step = chance.choice(["kill", "kill", "partition", "heal", "add", "remove", "restart"])
    node = chance.choice(members)
    if step == "partition":
        cluster.do("partition", node, ",".join(str(other) for other in members if other != node))
    elif step == "heal":
        cluster.do("heal")
    elif step == "add" and len(members) < MOST_NODES:
        cluster.do("heal")
        cluster.do("add")
        members.append(min(set(range(1, MOST_NODES + 1)) - set(members)))
    elif step == "remove" and len(members) > 2:
        # A node that is cut off, or does not run, would leave its pool in a file.
        cluster.do("heal")
        cluster.do("wait", "--formed")
        cluster.do("remove", node)
        members.remove(node)
    elif step in ("kill", "restart"):
        eventually(lambda: cluster.node(node)["state"] == "ready", f"node-{node} has restarted")
        cluster.do(step, node)


@pytest.mark.parametrize("seed", SEEDS)
def test_each_reader_gets_every_acknowledged_transaction(new_cluster, seed):
    cluster = new_cluster("restart: {limit: {count: 100}, backoff: {initial: 10ms, max: 50ms}}\n")
    cluster.do("up", 3)
    members = [1, 2, 3]
    chance = random.Random(seed)
    with ExitStack() as stack:
        command = stack.enter_context(Follower(cluster.command("transactions", "-f")))
        readers = [kind(cluster, members, chance.random()) for kind in (HTTPReader, SocketReader, WebSocketReader)]
        for reader in readers:
            stack.enter_context(closing(reader)).start()
        with steady_writes(cluster, range(1, MOST_NODES + 1)) as acknowledged:
            for _ in range(STEPS):
                take_random_step(cluster, members, chance)
        cluster.do("heal")
        cluster.wait_until_converged()
        stored = [data["write"] for data in cluster.pool(members[0])]
        assert acknowledged and set(acknowledged) <= set(stored)

        assert sorted(data["write"] for data in command.wait_for(len(stored))) == sorted(stored)
        for reader in readers:
            eventually(lambda: len(reader.passes[-1]) >= len(stored), f"{type(reader).__name__} catches up")
            assert reader.values == set(stored)
            assert all(len(ids) == len(set(ids)) for ids in reader.passes)
