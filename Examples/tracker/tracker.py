"""A tracker: each peer posts its address, and gets those of all peers that have done so lately."""

import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

FORGET_AFTER_SECONDS = 5
last_seen: "dict[str, float]" = {}


class Tracker(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        peer = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        if peer not in last_seen:
            print("new peer", peer, flush=True)
        now = last_seen[peer] = time.monotonic()
        peers = [peer for peer, seen in list(last_seen.items()) if now - seen < FORGET_AFTER_SECONDS]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(" ".join(peers).encode())

    def log_message(self, *_: object) -> None:
        """Keeps the requests out of the log."""


ThreadingHTTPServer(("localhost", int(sys.argv[1])), Tracker).serve_forever()
