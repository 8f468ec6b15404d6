"""A small Raft: leader election and a replicated log of values. JSON lines between nodes and for clients.

Each BUG lets two nodes lead in one term, but only if the messages of an election come in a certain order:

    forgets-vote     a node that restarts has forgotten its vote
    counts-retries   a candidate counts each answer to a repeated request as another vote
    votes-twice      a candidate, which has voted for itself, also votes for a rival

PACE multiplies the election timeouts, for a busy machine.
"""

import asyncio
import json
import os
import random
import time

NAME = os.environ["NODE"]
PORT, CLIENT = int(os.environ["PORT"]), int(os.environ["PORT_CLIENT"])
PEERS = dict(p.split("=") for p in os.environ["OTHERS"].split(",") if p)  # name → port
BUG = os.environ.get("BUG", "")
SIZE = len(PEERS) + 1
HEARTBEAT, RETRY = 0.03, 0.04
ELECTION = [seconds * float(os.environ["PACE"]) for seconds in (0.12, 0.24)]


def say(*words):
    print(f"{time.time():.6f} term {node.term}", *words, flush=True)


class Node:
    def __init__(self):
        self.term, self.voted, self.log = 0, None, []  # log: [term, value]; index 1 is log[0]
        self.commit, self.role, self.leader = 0, "follower", None
        self.links, self.waiting = {}, {}  # name → writer; index → (term, future)
        if os.path.exists("state.json"):
            with open("state.json") as file:
                state = json.load(file)
            self.term, self.log = state["term"], state["log"]
            self.voted = None if BUG == "forgets-vote" else state["voted"]

    def save(self):
        with open("state.new", "w") as file:
            json.dump({"term": self.term, "voted": self.voted, "log": self.log}, file)
        os.rename("state.new", "state.json")

    def send(self, to, type, **data):
        link = self.links.get(to)
        if link and not link.is_closing():
            link.write(json.dumps({"type": type, "from": NAME, "term": self.term, **data}).encode() + b"\n")

    def last(self):
        return [self.log[-1][0] if self.log else 0, len(self.log)]

    def reset_timer(self):
        self.deadline = time.monotonic() + random.uniform(*ELECTION)

    def follow(self, term, leader=None):
        if term > self.term:
            self.term, self.voted = term, None
            self.save()
        if self.role == "leader":
            say("steps down")
        self.role, self.leader = "follower", leader

    # Election

    def stand(self):
        self.role, self.leader = "candidate", None
        self.term += 1
        self.voted = NAME
        self.save()
        self.votes = {NAME}
        self.answered = set()
        self.asked = 0
        self.reset_timer()

    def canvass(self, now):
        if now - self.asked >= RETRY:
            self.asked = now
            for peer in PEERS:
                if peer not in self.answered:
                    self.send(peer, "VOTE", last=self.last())

    def on_vote(self, m):
        if m["term"] > self.term:
            self.follow(m["term"])
        is_free = self.voted in (None, m["from"]) or BUG == "votes-twice" and self.role == "candidate"
        grant = m["term"] == self.term and is_free and m["last"] >= self.last()
        if grant:
            if self.voted is None:
                self.voted = m["from"]
                self.save()
            self.reset_timer()
        self.send(m["from"], "VOTED", granted=grant, about=m["term"])

    def on_voted(self, m):
        if m["term"] > self.term:
            return self.follow(m["term"])
        if self.role != "candidate" or m["about"] != self.term:
            return
        self.answered.add(m["from"])
        if not m["granted"]:
            return
        self.votes.add(object() if BUG == "counts-retries" else m["from"])
        if len(self.votes) > SIZE // 2:
            self.role, self.leader = "leader", NAME
            self.next = {peer: len(self.log) + 1 for peer in PEERS}
            self.match = {peer: 0 for peer in PEERS}
            say("leads")
            self.log.append([self.term, None])  # so that earlier terms' values are committed
            self.save()
            self.replicate()

    # Log

    def replicate(self):
        self.beat = time.monotonic()
        for peer in PEERS:
            start = self.next[peer]
            before = [self.log[start - 2][0] if start > 1 else 0, start - 1]
            self.send(peer, "APPEND", before=before, entries=self.log[start - 1:], commit=self.commit)

    def on_append(self, m):
        if m["term"] >= self.term:
            self.follow(m["term"], m["from"])
            self.reset_timer()
        term, index = m["before"]
        ok = m["term"] == self.term and (index == 0 or index <= len(self.log) and self.log[index - 1][0] == term)
        if ok:
            changed = False
            for i, entry in enumerate(m["entries"], index):
                if i < len(self.log) and self.log[i][0] != entry[0]:
                    del self.log[i:]
                if i >= len(self.log):
                    self.log.append(entry)
                    changed = True
            if changed:
                self.save()
            self.advance(min(m["commit"], index + len(m["entries"])))
        match = index + len(m["entries"]) if ok else min(index, len(self.log) + 1)
        self.send(m["from"], "APPENDED", ok=ok, match=match, about=m["term"])

    def on_appended(self, m):
        if m["term"] > self.term:
            return self.follow(m["term"])
        if self.role != "leader" or m["about"] != self.term:
            return
        peer = m["from"]
        if not m["ok"]:
            self.next[peer] = max(1, min(self.next[peer], m["match"]))
            return
        self.match[peer] = max(self.match[peer], m["match"])
        self.next[peer] = self.match[peer] + 1
        have = sorted([len(self.log), *self.match.values()], reverse=True)
        index = have[SIZE // 2]
        if index > self.commit and self.log[index - 1][0] == self.term:
            self.advance(index)
            self.replicate()

    def advance(self, index):
        while self.commit < index:
            self.commit += 1
            term, answer = self.waiting.pop(self.commit, (None, None))
            if answer and not answer.done():
                answer.set_result(self.log[self.commit - 1][0] == term)

    async def run(self):
        self.reset_timer()
        while True:
            await asyncio.sleep(0.01)
            now = time.monotonic()
            if self.role == "leader":
                if now - self.beat >= HEARTBEAT:
                    self.replicate()
            elif now >= self.deadline:
                self.stand()
            if self.role == "candidate":
                self.canvass(now)


async def dial(peer, port):
    while True:
        try:
            reader, writer = await asyncio.open_connection("127.0.0.1", int(port))
        except OSError:
            await asyncio.sleep(0.05)
            continue
        node.links[peer] = writer
        try:
            await reader.read()  # until the other end closes
        except OSError:
            pass
        writer.close()
        await asyncio.sleep(0.02)


async def hear(reader, writer):
    try:
        while line := await reader.readline():
            m = json.loads(line)
            getattr(node, "on_" + m["type"].lower())(m)
    except OSError:
        pass
    writer.close()


async def serve(reader, writer):
    """{"append": value} is answered when it is committed, {"read": true} with the committed values."""
    try:
        while line := await reader.readline():
            m = json.loads(line)
            if "read" in m:
                answer = {"values": [v for _, v in node.log[:node.commit] if v is not None],
                          "leader": node.leader, "term": node.term}
            elif node.role != "leader":
                answer = {"error": "not the leader", "leader": node.leader}
            else:
                node.log.append([node.term, m["append"]])
                node.save()
                done = asyncio.get_running_loop().create_future()
                node.waiting[len(node.log)] = (node.term, done)
                node.replicate()
                try:
                    answer = {"ok": True} if await asyncio.wait_for(done, 1) else {"error": "another value won"}
                except asyncio.TimeoutError:
                    answer = {"unknown": "no majority yet"}
            writer.write(json.dumps(answer).encode() + b"\n")
    except OSError:
        pass
    writer.close()


async def main():
    await asyncio.start_server(serve, "127.0.0.1", CLIENT)
    await asyncio.start_server(hear, "127.0.0.1", PORT, limit=1 << 24)
    for peer, port in PEERS.items():
        asyncio.create_task(dial(peer, port))
    await node.run()


node = Node()
asyncio.run(main())
