"""A primary with standbys that poll its log. The primary is the member with the lowest port.

A standby that meets an unknown log, because the primary has left or was wiped, offers its values and gets a snapshot.
--join copies a snapshot before a new node starts. --leave hands a node's values to all others.

With --old, each write replaces the file `log`, which has no newline at its end. The present version appends lines.

BUG=snapshot-gap  asks for the log's position after it has installed the snapshot, and so skips the writes in between.
BUG=drops-tail    takes a last line without a newline for a torn write, and so loses a value of the old version.
"""

import json
import os
import socket
import sys
import threading
import time

BUG = os.environ["BUG"]
PORT = int(os.environ["PORT"])
OTHERS = json.loads(f"[{os.environ['OTHERS']}]")
IS_OLD = "--old" in sys.argv
#: Stands for the time that a large snapshot takes to install.
INSTALL_SECONDS = 0.3


def load(name, default=""):
    if not os.path.exists(name):
        return default
    with open(name) as file:
        return file.read()


def store(name, text):
    with open(f"{name}.next", "w") as file:
        file.write(text)
    os.replace(f"{name}.next", name)


def lines(values):
    return "".join(f"{value}\n" for value in values)


def read_message(link):
    line = link.makefile().readline()
    if not line.endswith("\n"):
        raise ConnectionError("the connection has ended before the message")
    return json.loads(line)


def ask(port, /, **request):
    with socket.socket() as link:
        link.settimeout(0.3)
        link.connect(("127.0.0.1", port))
        link.sendall(f"{json.dumps(request)}\n".encode())
        return read_message(link)


class Node:
    def __init__(self):
        self.lock = threading.Lock()
        self.log_id = load("id") or os.urandom(6).hex()
        store("id", self.log_id)
        self.gone = set(json.loads(load("gone", "[]")))
        self.values = load("log").split()
        if not IS_OLD:
            if BUG == "drops-tail":
                self.values = load("log").split("\n")[:-1]
            store("log", lines(self.values))

    def primary(self):
        return min({PORT, *OTHERS} - self.gone, default=None)

    def learn(self, values):
        new = [value for value in values if value not in self.values]
        if not new:
            return
        self.values += new
        if IS_OLD:
            store("log", "\n".join(self.values))
        else:
            with open("log", "a") as file:
                file.write(lines(new))

    def answer(self, request):
        if request["type"] == "WRITE" and self.primary() != PORT:
            return {"type": "REFUSED"}
        self.learn(request.get("values", []))
        if request["type"] == "WRITE":
            return {"type": "OK"}
        if request["type"] == "LEAVE":
            self.gone.add(request["port"])
            store("gone", json.dumps(sorted(self.gone)))
        return {"type": "LOG", "cursor": [self.log_id, len(self.values)], "values": self.values[request.get("after", 0) :]}

    def poll(self, primary):
        cursor = json.loads(load("cursor", "[null, 0]"))
        log = ask(primary, type="POLL", after=cursor[1])
        if log["cursor"][0] != cursor[0]:
            log = ask(primary, type="SNAPSHOT", values=self.values)
        if log["cursor"] != cursor:
            with self.lock:
                self.learn(log["values"])
            store("cursor", json.dumps(log["cursor"]))

    def follow(self):
        while True:
            if (primary := self.primary()) not in (PORT, None):
                try:
                    self.poll(primary)
                except OSError as error:
                    print(f"cannot poll {primary}: {error}", flush=True)
            time.sleep(0.05)

    def serve(self, link):
        with link:
            try:
                request = read_message(link)
                with self.lock:
                    answer = self.answer(request)
                link.sendall(f"{json.dumps(answer)}\n".encode())
            except OSError as error:
                print(f"cannot answer: {error}", flush=True)

    def run(self):
        listener = socket.create_server(("127.0.0.1", PORT), backlog=512)
        threading.Thread(target=self.follow, daemon=True).start()
        while True:
            threading.Thread(target=self.serve, args=(listener.accept()[0],), daemon=True).start()


def join():
    log = ask(min(OTHERS), type="SNAPSHOT")
    store("log", lines(log["values"]))
    time.sleep(INSTALL_SECONDS)
    if BUG == "snapshot-gap":
        log = ask(min(OTHERS), type="POLL")
    store("cursor", json.dumps(log["cursor"]))


def leave():
    # The node itself hears first, so that it takes no write after the hand-over.
    values = ask(PORT, type="LEAVE", port=PORT)["values"]
    for port in OTHERS:
        ask(port, type="LEAVE", port=PORT, values=values)


if "--join" in sys.argv:
    join()
elif "--leave" in sys.argv:
    leave()
else:
    Node().run()
