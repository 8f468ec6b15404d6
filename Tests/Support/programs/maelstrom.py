#!/usr/bin/env python3
"""maelstrom.py WORKLOAD [BUG]: a node for each of Maelstrom's workloads. It is right unless a bug is named.

The bugs are the strings that BUG is compared with. A handler is a generator: it yields (destination, body) to ask another
node or a service, or a number to sleep for so many seconds.
"""

import heapq
import itertools
import json
import os
import random
import select
import sys
import time
from collections import defaultdict

WORKLOAD, BUG = sys.argv[1], (sys.argv[2:] or [""])[0]
me, others, neighbours = "", [], []
ids, waiting, timers = itertools.count(1), {}, []


def send(to, body):
    os.write(1, json.dumps({"src": me, "dest": to, "body": body}).encode() + b"\n")


def step(task, value=None):
    try:
        wish = task.send(value)
    except StopIteration:
        return
    if isinstance(wish, tuple):
        number = next(ids)
        waiting[number] = task
        send(wish[0], wish[1] | {"msg_id": number})
    else:
        heapq.heappush(timers, (time.monotonic() + wish, next(ids), task))


def error(code):
    return {"type": "error", "code": code}


def now(answer):
    return answer
    yield


class Echo:
    def echo(self, body):
        return now({"echo": body["echo"].upper() if BUG == "shouts" else body["echo"]})


class UniqueIDs:
    counter = itertools.count()

    def generate(self, body):
        return now({"id": next(self.counter) if BUG == "no-prefix" else {"node": me, "count": next(self.counter)}})


class Replicated:
    """Sends its whole state to the others, again and again."""

    def start(self):
        while True:
            yield 0.05
            for other in neighbours or others:
                send(other, {"type": "merge", "state": self.state()})


class Set(Replicated):
    values = []

    def start(self):
        return now(None) if BUG == "sends-once" else super().start()

    def state(self):
        return self.values

    def merge(self, body):
        known = set(self.values)
        self.values += [value for value in body["state"] if value not in known]
        return now(None)

    def add(self, body):
        value = body.get("element", body.get("message"))
        self.values.append(value)
        for other in others if BUG == "sends-once" else []:
            send(other, {"type": "merge", "state": [value]})
        return now({})

    broadcast = add

    def read(self, body):
        extra = {"doubles": self.values[:1], "invents": [77777]}.get(BUG, [])
        return now({"messages" if WORKLOAD == "broadcast" else "value": self.values + extra})


class Counter(Replicated):
    sums = defaultdict(int)

    def state(self):
        return self.sums

    def merge(self, body):
        for name, amount in body["state"].items():
            self.sums[name] = max(self.sums.get(name, amount), amount)
        return now(None)

    def add(self, body):
        self.sums[me + ("" if BUG == "one-maximum" else "+-"[body["delta"] < 0])] += body["delta"] if BUG == "one-maximum" else abs(body["delta"])
        return now({})

    def read(self, body):
        return now({"value": sum(-amount if name.endswith("-") else amount for name, amount in self.sums.items())})


def increase(service, key, amount):
    """Returns the number that the key held before."""
    while True:
        old = (yield service, {"type": "read", "key": key}).get("value", 0)
        reply = yield service, {"type": "cas", "key": key, "from": old, "to": old + amount, "create_if_not_exists": True}
        if reply["type"] == "cas_ok":
            return old


class StoredCounter:
    def add(self, body):
        yield from increase("seq-kv", "sum", body["delta"])
        return {}

    def read(self, body):
        if BUG != "stale-read":
            yield "seq-kv", {"type": "write", "key": me, "value": next(ids)}
        return {"value": (yield "seq-kv", {"type": "read", "key": "sum"}).get("value", 0)}


class Register:
    def ask(self, body):
        service = "seq-kv" if BUG == "sequential" else "lin-kv"
        reply = yield service, {name: value for name, value in body.items() if name != "msg_id"}
        return error(22) if BUG == "false-mismatch" and body["type"] == "cas" and reply["type"] == "cas_ok" else reply

    read = write = cas = ask


class Kafka:
    """Each log is one value in lin-kv. Its offsets count in tens."""

    def load(self, key):
        return (yield "lin-kv", {"type": "read", "key": key}).get("value", [])

    def send(self, body):
        while True:
            log = yield from self.load(body["key"])
            if BUG == "loses" and len(log) == 15:
                return {"offset": 150}
            change = {"type": "cas", "from": log, "to": log + [body["msg"]] * (2 if BUG == "doubles" else 1), "create_if_not_exists": True}
            if BUG == "overwrites":
                yield 0.005
                change = {"type": "write", "value": change["to"]}
            if (yield "lin-kv", change | {"key": body["key"]})["type"] != "error":
                return {"offset": 10 * len(log)}

    def poll(self, body):
        logs = {}
        for key, start in body["offsets"].items():
            entries = [[10 * place, message] for place, message in enumerate((yield from self.load(key))) if 10 * place >= start][:5]
            logs[key] = entries[::2] if BUG == "skips" else entries[::-1] if BUG == "reverses" else entries
        return {"msgs": logs}

    def commit_offsets(self, body):
        for key, offset in body["offsets"].items():
            yield "lin-kv", {"type": "write", "key": ["committed", key], "value": offset + (100 if BUG == "commits-ahead" else 0)}
        return {}

    def list_committed_offsets(self, body):
        offsets = {}
        for key in body["keys"]:
            if "value" in (reply := (yield "lin-kv", {"type": "read", "key": ["committed", key]})):
                offsets[key] = reply["value"]
        return {"offsets": offsets}


class Transactions:
    """Applies each transaction at once, and tells the others of its writes."""

    values = {}

    def apply(self, body):
        self.values.update(body["writes"])
        return now(None)

    def txn(self, body):
        steps, writes = [], {}
        for kind, key, value in body["txn"]:
            if kind == "w":
                writes[key] = value
            if kind == "w" and BUG in ("interleaves", "dirty"):
                self.values[key] = value
            steps.append([kind, key, value if kind == "w" else writes.get(key, self.values.get(key))])
            if BUG == "interleaves" or BUG == "dirty" and kind == "w":
                yield random.random() * 0.004
        if BUG != "interleaves":
            self.values.update(writes)
            for other in others:
                send(other, {"type": "apply", "writes": list(writes.items())})
        return error(14) if BUG == "aborts" and random.random() < 0.1 else {"txn": steps}


class Lists:
    """All lists are one value in lin-kv."""

    cache = {}

    def txn(self, body):
        is_read = all(kind == "r" for kind, _, _ in body["txn"])
        if not (BUG == "cached" and is_read and len(body["txn"]) > 1):
            self.cache = (yield "lin-kv", {"type": "read", "key": "root"}).get("value", {})
        before, after, steps = self.cache, dict(self.cache), []
        for kind, key, value in body["txn"]:
            if kind == "append":
                after[str(key)] = [*after.get(str(key), []), value]
            steps.append([kind, key, value if kind == "append" else after.get(str(key))])
        change = {"type": "cas", "from": before, "to": after, "create_if_not_exists": True}
        if BUG == "overwrites":
            yield 0.005
            change = {"type": "write", "value": after}
        if not is_read and (yield "lin-kv", change | {"key": "root"})["type"] == "error":
            return error(30)
        return {"txn": steps}


NODE = {
    "echo": Echo, "unique-ids": UniqueIDs, "broadcast": Set, "g-set": Set, "g-counter": StoredCounter, "pn-counter": Counter,
    "lin-kv": Register, "kafka": Kafka, "txn-rw-register": Transactions, "txn-list-append": Lists,
}[WORKLOAD]()


def serve(sender, body):
    global me, others, neighbours
    answer = {}
    if body["type"] == "init":
        me, others = body["node_id"], [name for name in body["node_ids"] if name != body["node_id"]]
        print(f"I am {me} of {body['node_ids']}", file=sys.stderr)
        if hasattr(NODE, "start"):
            step(NODE.start())
    elif body["type"] == "topology":
        neighbours = body["topology"][me]
    else:
        answer = yield from getattr(NODE, body["type"])(body)
    if answer is not None:
        send(sender, {"type": body["type"] + "_ok"} | answer | {"in_reply_to": body["msg_id"]})


rest = b""
while True:
    if select.select([0], [], [], max(0, timers[0][0] - time.monotonic()) if timers else None)[0]:
        if not (more := os.read(0, 1 << 16)):
            break
        *lines, rest = (rest + more).split(b"\n")
        for message in map(json.loads, lines):
            if "in_reply_to" not in (body := message["body"]):
                step(serve(message["src"], body))
            elif task := waiting.pop(body["in_reply_to"], None):
                step(task, body)
    while timers and timers[0][0] <= time.monotonic():
        step(heapq.heappop(timers)[2])
