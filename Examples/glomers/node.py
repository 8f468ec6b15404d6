#!/usr/bin/env python3
"""A node for the workloads echo and broadcast. It tells its neighbours of each new value, once."""

from __future__ import annotations

import json
import sys
from threading import Lock
from typing import Any

name = ""
neighbours: list[str] = []
values: set[int] = set()
lock = Lock()  # held while the state is used, and while a line is written


def send(to: str, body: dict[str, Any]) -> None:
    print(json.dumps({"src": name, "dest": to, "body": body}), flush=True)


def learn(news: list[int], sender: str) -> None:
    new = sorted(set(news) - values)
    if not new:
        return
    print(f"learnt {new} from {sender}", file=sys.stderr)
    values.update(new)
    for neighbour in neighbours:
        if neighbour != sender:
            send(neighbour, {"type": "gossip", "values": new})


def handle(sender: str, request: dict[str, Any]) -> dict[str, Any] | None:
    """Returns what the reply has besides its type; None if there is no reply."""
    global name, neighbours
    kind = request["type"]
    if kind == "init":
        name = request["node_id"]
    elif kind == "echo":
        return {"echo": request["echo"]}
    elif kind == "topology":
        neighbours = request["topology"][name]
    elif kind == "broadcast":
        learn([request["message"]], sender)
    elif kind == "read":
        return {"messages": sorted(values)}
    elif kind == "gossip":
        learn(request["values"], sender)
        return None
    return {}


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    with lock:
        reply = handle(message["src"], body)
        if reply is not None:
            send(message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **reply})
