"""A server that keeps lists in memory, and a client for it. Both speak the lines of `client` in hunt.yaml.

    lists.py serve MODE     MODE is a promise, which the server keeps; it keeps no stronger isolation level
    lists.py ask PORT CODE  CODE runs for each request, with `request`, `answer` and `count`
"""

import itertools
import json
import os
import socket
import socketserver
import sys
import threading
import time

lists = {}
lock = threading.RLock()
ids = itertools.count()


def transaction(steps, mode):
    with lock:
        snapshot = dict(lists)
    # Other transactions commit meanwhile.
    time.sleep(0.002)
    written = {key for kind, key, _ in steps if kind == "append"}
    with lock:
        if mode == "snapshot-isolation" and any(lists.get(key) != snapshot.get(key) for key in written):
            return {"outcome": "refused", "answer": "conflict"}
        view = lists if mode == "strict-serializable" else snapshot
        for step in steps:
            kind, key, value = step
            if kind == "append":
                view[key] = lists[key] = [*lists.get(key, []), value]
            else:
                step[2] = view.get(key)
    return {"steps": steps}


def single(request, mode):
    key, held = request["key"], lists.get(request["key"], [])
    if request["kind"] == "read":
        return {"values": [len(held)] if mode == "counter" else held}
    if request["kind"] == "cas" and held != [request["from"]]:
        return {"outcome": "mismatch"}
    lists[key] = ([] if mode == "register" else held) + [request["value"]]
    return {"values": [next(ids)]} if mode == "unique" else {}


class Session(socketserver.StreamRequestHandler):
    def handle(self):
        for request in map(json.loads, self.rfile):
            if request["kind"] == "txn":
                answer = transaction(request["steps"], sys.argv[2])
            else:
                with lock:
                    answer = single(request, sys.argv[2])
            self.wfile.write(json.dumps({"outcome": "acknowledged"} | answer).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 100


def ask(port, code=""):
    server = socket.create_connection(("127.0.0.1", int(port))).makefile("rw")
    for count, line in enumerate(sys.stdin):
        print(line, end="", file=server, flush=True)
        names = {"request": json.loads(line), "answer": json.loads(server.readline()), "count": count}
        exec(code, globals(), names)
        print(json.dumps(names["answer"]))


if sys.argv[1] == "serve":
    Server(("127.0.0.1", int(os.environ["PORT"])), Session).serve_forever()
ask(*sys.argv[2:])
