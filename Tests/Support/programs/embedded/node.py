"""A set of values in an embedded database: `node.py sqlite`, `sqlite-wal` or `lmdb`.

It answers `ADD v1`, `LIST` and `COMPACT`, and exits if the database reports an error.
"""

import os
import socketserver
import sqlite3
import sys
import threading
import traceback


class SQLite:
    def __init__(self, journal):
        self.database = sqlite3.connect("data", isolation_level=None, check_same_thread=False)
        for statement in f"pragma journal_mode={journal}", "pragma synchronous=extra", "create table if not exists t (v primary key)":
            self.database.execute(statement)

    def add(self, value):
        self.database.execute("insert or ignore into t values (?)", [value])

    def values(self):
        return [value for (value,) in self.database.execute("select v from t")]

    def compact(self):
        self.database.execute("vacuum")
        self.database.execute("pragma wal_checkpoint(truncate)")


class LMDB:
    def __init__(self):
        import lmdb

        self.database = lmdb.open("data", map_size=1 << 28)

    def add(self, value):
        with self.database.begin(write=True) as transaction:
            transaction.put(value.encode(), b"")

    def values(self):
        with self.database.begin() as transaction:
            return [key.decode() for key, _ in transaction.cursor()]

    def compact(self):
        self.database.sync(True)


store = LMDB() if sys.argv[1] == "lmdb" else SQLite("wal" if sys.argv[1] == "sqlite-wal" else "delete")
lock = threading.Lock()


def answer(verb, value=""):
    with lock:
        try:
            if verb == "LIST":
                return store.values()
            store.add(value) if verb == "ADD" else store.compact()
            return []
        except Exception:
            traceback.print_exc()
            os._exit(1)


class Client(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.wfile.write(" ".join(["OK", *answer(*line.decode().split())]).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, daemon_threads, request_queue_size = True, True, 128


Server(("127.0.0.1", int(os.environ["PORT"])), Client).serve_forever()
