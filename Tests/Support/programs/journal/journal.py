"""A set of values in a journal, which is compacted into a snapshot. It runs as a single node.

    journal.py THRESHOLD [MODE…]

It answers `ADD v1`, `LIST` and `COMPACT`, several on one connection. The modes plant mistakes and habits:

    clears-first    empties the journal before the new snapshot has its name
    in-place        overwrites the snapshot instead of renaming a new one
    drops-one       leaves the newest value out of a snapshot
    ignores-errors  acknowledges a value that it could not write
    pages           lists the first 100 values only
    stalls          lists a value in each line, and pauses after the 300th
    closes          ends each connection after one answer
"""

import os
import socketserver
import sys
import threading
import time
from pathlib import Path

THRESHOLD, MODES = int(sys.argv[1]), sys.argv[2:]
SNAPSHOT = Path("snapshot")
lock = threading.Lock()
journal = open("journal", "ab", buffering=0)
logged = Path("journal").read_text().split()
values = dict.fromkeys((SNAPSHOT.read_text().split() if SNAPSHOT.exists() else []) + logged)


def compact():
    if "drops-one" in MODES:
        values.popitem()
    with open(SNAPSHOT if "in-place" in MODES else "snapshot.new", "w") as file:
        file.write(" ".join(values))
        file.flush()
        os.fsync(file)
    if "clears-first" in MODES:
        journal.truncate(0)
    if "in-place" not in MODES:
        os.rename("snapshot.new", SNAPSHOT)
    journal.truncate(0)
    logged.clear()


def add(value):
    try:
        journal.write(f"{value}\n".encode())
    except OSError:
        if "ignores-errors" not in MODES:
            os._exit(1)
    values[value] = None
    logged.append(value)
    if len(logged) >= THRESHOLD:
        compact()


class Client(socketserver.StreamRequestHandler):
    def handle(self):
        print("connection", flush=True)
        for line in self.rfile:
            verb, *words = line.decode().split()
            with lock:
                if verb == "ADD":
                    add(words[0])
                elif verb == "COMPACT":
                    compact()
                shown = list(values)[: 100 if "pages" in MODES else None] if verb == "LIST" else []
            if shown and "stalls" in MODES:
                self.wfile.write("\n".join(["OK", *shown[:300], ""]).encode())
                time.sleep(0.2)
                self.wfile.write("".join(f"{value}\n" for value in shown[300:]).encode())
                continue
            self.wfile.write(" ".join(["OK" if verb in ("ADD", "COMPACT", "LIST") else "UNKNOWN", *shown]).encode() + b"\n")
            if "closes" in MODES:
                return


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, daemon_threads, request_queue_size = True, True, 128


Server(("127.0.0.1", int(os.environ["PORT"])), Client).serve_forever()
