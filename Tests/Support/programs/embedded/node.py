"""A set of values in an embedded database: `node.py sqlite[-JOURNAL[-SYNCHRONOUS]]` or `lmdb[-nosync]`.

It answers `ADD v1`, `LIST` and `COMPACT`, and exits if the database reports an error.
"""

import os
import socketserver
import sqlite3
import sys
import threading
import traceback


class SQLite:
    def __init__(self, journal="delete", synchronous="extra"):
        self.database = sqlite3.connect("data", isolation_level=None, check_same_thread=False)
        self.database.execute(f"pragma journal_mode={journal}")
        self.database.execute(f"pragma synchronous={synchronous}")
        self.database.execute("create table if not exists t (v primary key)")

    def add(self, value):
        self.database.execute("insert or ignore into t values (?)", [value])

    def values(self):
        return [value for (value,) in self.database.execute("select v from t")]

    def compact(self):
        self.database.execute("vacuum")
        self.database.execute("pragma wal_checkpoint(truncate)")


class LMDB:
    def __init__(self, mode="sync"):
        import lmdb

        self.database = lmdb.open("data", map_size=1 << 28, sync=mode == "sync")

    def add(self, value):
        with self.database.begin(write=True) as transaction:
            transaction.put(value.encode(), b"")

    def values(self):
        with self.database.begin() as transaction:
            return [key.decode() for key, _ in transaction.cursor()]

    def compact(self):
        self.database.sync(True)


engine, *settings = sys.argv[1].split("-")
store = LMDB(*settings) if engine == "lmdb" else SQLite(*settings)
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
