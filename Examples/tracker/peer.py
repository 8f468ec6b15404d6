"""A peer: it keeps values in a file, asks the trackers for other peers, and fetches their values."""

import os
import sys
import threading
import time
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

HOST, PORT, TRACKERS = sys.argv[1], int(sys.argv[2]), sys.argv[3].split(",")
ADDRESS = f"{HOST}:{PORT}"
lock = threading.Lock()
file = open("values.txt", "a+")
file.seek(0)
values = set(file.read().split())


def store(words: "list[str]") -> None:
    with lock:
        new = set(words) - values
        if new:
            file.write("".join(f"{value}\n" for value in new))
            file.flush()
            os.fsync(file.fileno())
            values.update(new)


def ask(address: str, method: str, body: "str | None" = None) -> "list[str]":
    """Returns the words of the answer; none if the node cannot be reached now."""
    connection = HTTPConnection(address, timeout=1)
    try:
        connection.request(method, "/", body)
        return connection.getresponse().read().decode().split()
    except (OSError, HTTPException):
        return []
    finally:
        connection.close()


def fetch_for_ever() -> None:
    peers: "set[str]" = set()
    while True:
        # The peers that were last announced stay known while no tracker answers.
        peers = {peer for tracker in TRACKERS for peer in ask(tracker, "POST", ADDRESS)} or peers
        for peer in peers - {ADDRESS}:
            store(ask(peer, "GET"))
        time.sleep(0.2)


class Peer(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        store(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode().split())
        self.do_GET()

    def do_GET(self) -> None:
        with lock:
            body = " ".join(sorted(values)).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Keeps the requests out of the log."""


server = ThreadingHTTPServer((HOST, PORT), Peer)
threading.Thread(target=fetch_for_ever, daemon=True).start()
server.serve_forever()
