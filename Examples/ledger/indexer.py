"""Follows the feed of one node, keeps the balances in SQLite, and serves them together with the page."""

import json
import os
import sqlite3
import sys
import time
from contextlib import closing
from functools import partial
from http.client import HTTPException
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from urllib.error import HTTPError
from urllib.request import Request, urlopen

# A cursor is valid only at the node that it came from, so the indexer always reads from the same node.
NODE = os.environ["MESH_NODES"].split(",")[0]
TOKEN_FILE = os.environ.get("CLIENT_TOKEN_FILE")
HEADERS = {"Authorization": f"Bearer {Path(TOKEN_FILE).read_text().strip()}"} if TOKEN_FILE else {}

DATABASE = "ledger.db"
SCHEMA = """
    PRAGMA journal_mode = WAL;
    CREATE TABLE IF NOT EXISTS balances (account TEXT PRIMARY KEY, balance INTEGER NOT NULL);
    CREATE TABLE IF NOT EXISTS position (cursor TEXT NOT NULL);
    INSERT INTO position SELECT '' WHERE NOT EXISTS (SELECT * FROM position);
"""
ADD = "INSERT INTO balances VALUES (?, ?) ON CONFLICT (account) DO UPDATE SET balance = balance + excluded.balance"


def follow(database: sqlite3.Connection) -> None:
    """Applies each payment after the saved cursor, until the connection breaks."""
    (cursor,) = database.execute("SELECT cursor FROM position").fetchone()
    with urlopen(Request(f"{NODE}/feed?follow=true&since={cursor}", headers=HEADERS)) as feed:
        for line in feed:
            entry = json.loads(line)
            payment = entry["data"]
            with database:  # One database transaction: a crash cannot separate the balances from the cursor.
                database.execute(ADD, (payment["from"], -payment["amount"]))
                database.execute(ADD, (payment["to"], payment["amount"]))
                database.execute("UPDATE position SET cursor = ?", (entry["cursor"],))


def start_over(database: sqlite3.Connection) -> None:
    with database:
        database.execute("DELETE FROM balances")
        database.execute("UPDATE position SET cursor = ''")


class Handler(SimpleHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/node":
            self.send_json(NODE)
        elif self.path == "/balances":
            with closing(sqlite3.connect(DATABASE)) as database:
                self.send_json(dict(database.execute("SELECT account, balance FROM balances ORDER BY balance DESC, account")))
        else:
            super().do_GET()

    def send_json(self, value: object) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(value).encode() + b"\n")

    def log_request(self, code: object = "-", size: object = "-") -> None:
        """Logs nothing, because the page asks for the balances twice a second."""


def main() -> None:
    database = sqlite3.connect(DATABASE)
    database.executescript(SCHEMA)
    server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), partial(Handler, directory="page"))
    Thread(target=server.serve_forever, daemon=True).start()
    while True:
        try:
            follow(database)
        except (OSError, HTTPException) as error:
            if isinstance(error, HTTPError) and error.code == 409:
                print(f"{NODE} has refused the cursor; rebuilding the balances", file=sys.stderr)
                start_over(database)
                continue
            print(f"cannot read from {NODE}: {error}; trying again", file=sys.stderr)
        time.sleep(1)


if __name__ == "__main__":
    main()
