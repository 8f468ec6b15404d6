"""SWIM membership over UDP: members probe each other, and gossip who is alive and which tags each has.

It has one bug, for `supervisor hunt` to find.
"""

import json
import os
import random
import socket
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from threading import Condition, Thread
from typing import Any

NAME, SEEDS, HOST, PORT = os.environ["NAME"], os.environ["SEEDS"].split(), os.environ["HOST"], int(os.environ["PORT"])
PERIOD, ACK_TIMEOUT, SUSPICION_TIMEOUT = 0.02, 0.05, 0.3  # seconds
MAX_TAG_BYTES = 8000  # for each member, so that four updates fit into a datagram
Json = dict[str, Any]

saved = Path("member.json")
me: Json = {"name": NAME, "state": "alive", "incarnation": 0, "tags": []}
me.update(json.loads(saved.read_text()) if saved.exists() else {}, host=HOST)
others: dict[str, Json] = {}
changed_at: dict[str, float] = {}
unanswered: set[int] = set()
lock = Condition()


def rank(member: Json) -> tuple[int, int]:
    """Orders the updates about a member: the higher incarnation wins, then the worse state."""
    return member["incarnation"], ["alive", "suspect", "dead"].index(member["state"])


def reincarnate(tags: list[str]) -> None:
    me.update(incarnation=me["incarnation"] + 1, tags=tags)
    Path("member.new").write_text(json.dumps(me))
    os.replace("member.new", saved)


def merge(update: Json, sender: str) -> None:
    name = update["name"]
    if name == NAME:
        if rank(update) > rank(me):  # refutes a suspicion
            reincarnate(me["tags"])
        return
    if name not in others:
        print(name, "has joined", flush=True)
        others[name], changed_at[name] = update, time.monotonic()
    known = others[name]
    if rank(update) == rank(known):  # most gossip is a repetition
        return
    if rank(update) > rank(known) or name == sender:  # a member knows its own tags best
        known["tags"] = update["tags"]
    if rank(update) > rank(known):
        if update["state"] != known["state"]:
            print(name, "is", update["state"], "in incarnation", update["incarnation"], flush=True)
        known.update(state=update["state"], incarnation=update["incarnation"], host=update["host"])
        changed_at[name] = time.monotonic()


def send(host: str, message: Json) -> None:
    """Sends a message with updates piggybacked: about this member first, then about up to three others."""
    updates = [me, *random.sample(list(others.values()), min(3, len(others)))]
    with suppress(OSError):  # the same as a lost datagram
        udp.sendto(json.dumps({**message, "updates": updates}).encode(), (host, PORT))


def receive() -> None:
    while True:
        data = udp.recv(65535)
        with lock, suppress(ValueError, LookupError, TypeError):  # ignores malformed datagrams
            message = json.loads(data)
            sender = message["updates"][0]
            for update in message["updates"]:
                merge(update, sender["name"])
            if message["type"] == "PING":
                send(sender["host"], {**message, "type": "ACK"})
            elif message["type"] == "PING-REQ":
                send(message["target"], {**message, "type": "PING"})
            elif message["origin"] != HOST:  # an ACK for the member that sent the PING-REQ
                send(message["origin"], message)
            else:
                unanswered.discard(message["probe"])
                lock.notify()


def probe(member: Json) -> None:
    """Pings a member, then asks up to three others to ping it, then suspects it."""
    number = random.getrandbits(32)
    unanswered.add(number)
    ping = {"type": "PING", "probe": number, "origin": HOST}
    send(member["host"], ping)
    if not lock.wait_for(lambda: number not in unanswered, ACK_TIMEOUT) and member["state"] != "dead":
        helpers = [other for other in others.values() if other is not member and other["state"] == "alive"]
        for helper in random.sample(helpers, min(3, len(helpers))):
            send(helper["host"], {**ping, "type": "PING-REQ", "target": member["host"]})
        if not lock.wait_for(lambda: number not in unanswered, ACK_TIMEOUT):
            merge({**member, "state": "suspect"}, NAME)
    unanswered.discard(number)


class Clients(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        with lock:
            tags = sorted({*me["tags"], self.path.split("/")[-1]})
            if fits := len(json.dumps(tags)) <= MAX_TAG_BYTES:
                reincarnate(tags)
        self.answer(200 if fits else 413, json.dumps(tags if fits else "too many tags"))

    def do_GET(self) -> None:
        with lock:
            members = json.dumps([me, *others.values()])
        self.answer(200, members)

    def answer(self, status: int, body: str) -> None:
        self.send_response_only(status)  # keeps requests out of the log
        self.send_header("Content-Length", str(len(body) + 1))
        with suppress(ConnectionError):  # the client has timed out
            self.end_headers()
            self.wfile.write(body.encode() + b"\n")


udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind((HOST, PORT))
Thread(target=receive, daemon=True).start()
ThreadingTCPServer.allow_reuse_address = True
ThreadingTCPServer.request_queue_size = 128
Thread(target=ThreadingTCPServer((HOST, PORT), Clients).serve_forever, daemon=True).start()
while True:
    with lock:
        for seed in set(SEEDS) - {member["host"] for member in others.values()}:
            send(seed, {"type": "PING", "probe": 0, "origin": HOST})
        for name, member in others.items():
            if member["state"] == "suspect" and time.monotonic() - changed_at[name] > SUSPICION_TIMEOUT:
                merge({**member, "state": "dead"}, NAME)
        if others:  # probes dead members too, so that a partition can heal
            probe(random.choice(list(others.values())))
    time.sleep(PERIOD)
