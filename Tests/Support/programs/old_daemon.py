"""Stands in for the daemon of another version, in the current directory: holds the lock and answers at the socket.

It gives the status that it reads from standard input, and knows no other route. With the argument `incompatible` it
refuses the path prefix of commands, as a daemon with another compatibility number does.
"""

import fcntl
import http.server
import json
import os
import socketserver
import sys

status = json.load(sys.stdin)
status["supervisor"].update(pid=os.getpid(), version="0.0.1")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        is_known = self.path == "/v1/status" if "incompatible" in sys.argv else self.path.endswith("/v1/status")
        document = json.dumps(status if is_known else {"error": {"code": "not_found", "message": "unknown path"}})
        self.send_response_only(200 if is_known else 404)
        self.send_header("Content-Length", str(len(document)))
        self.end_headers()
        self.wfile.write(document.encode())

    do_GET = do_POST = do_PUT = do_DELETE = answer


with open(".supervisor/lock", "w") as lock:
    fcntl.flock(lock, fcntl.LOCK_EX)
    print(os.getpid(), file=lock, flush=True)
    os.unlink(".supervisor/control.sock")
    with socketserver.ThreadingUnixStreamServer(".supervisor/control.sock", Handler) as server:
        print("ready", flush=True)
        server.serve_forever()
