"""Pings the other peers: directly if it can punch a hole (RFC 5128, section 3.3), and otherwise through the relay."""

import json
import os
import select
import socket
import time
from dataclasses import dataclass
from typing import Any

NAME, PORT = os.environ["NODE_ID"], int(os.environ["PORT"])
RENDEZVOUS = (os.environ["RENDEZVOUS"], PORT)
PERIOD = 0.2  # seconds between pings
MAX_UNANSWERED = 5  # direct pings, before the relay is used
Address = tuple[str, int]


@dataclass
class Peer:
    registered: Address  # where the rendezvous sees it
    heard: Address | None = None  # where its own datagrams come from
    unanswered: int = 0
    path: str = ""


own = socket.socket(type=socket.SOCK_DGRAM)
own.bind((os.environ["HOST"], PORT))
peers: dict[str, Peer] = {}


def send(kind: str, to: str, address: Address) -> None:
    own.sendto(json.dumps({"type": kind, "from": NAME, "to": to}).encode(), address)


def tick() -> None:
    # Registering again keeps the mapping alive, and announces the new one after `supervisor rebind`.
    send("REGISTER", "rendezvous", RENDEZVOUS)
    for name, peer in peers.items():
        peer.unanswered += 1
        if peer.unanswered > MAX_UNANSWERED:
            peer.heard = None
            send("PING", name, RENDEZVOUS)
        # Even if the other NAT drops this ping, it opens our own NAT for the pings of the peer.
        send("PING", name, peer.heard or peer.registered)


def receive(message: dict[str, Any], source: Address) -> None:
    if message["type"] == "PEERS":
        for name, (host, port) in message["peers"].items():
            if name != NAME and (name not in peers or peers[name].registered != (host, port)):
                peers[name] = Peer((host, port))
    elif peer := peers.get(name := message["from"]):
        if source != RENDEZVOUS:
            # A symmetric NAT shows us another port than it shows the rendezvous.
            peer.heard = source
        if message["type"] == "PING":
            send("PONG", name, source)
        elif source != RENDEZVOUS:
            peer.unanswered = 0
            report(name, f"direct, at {source[0]}:{source[1]}")
        elif peer.unanswered > MAX_UNANSWERED:
            report(name, "relayed")


def report(name: str, path: str) -> None:
    if peers[name].path != path:
        print(f"{name}: {path}", flush=True)
    peers[name].path = path


while True:
    tick()
    next_tick = time.monotonic() + PERIOD
    while (rest := next_tick - time.monotonic()) > 0 and select.select([own], [], [], rest)[0]:
        data, sender = own.recvfrom(65536)
        try:
            receive(json.loads(data), sender)
        except (ValueError, KeyError, TypeError) as error:
            print(f"ignored a datagram from {sender[0]}: {error!r}", flush=True)
