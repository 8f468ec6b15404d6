"""A set of values in a file. `store.py tcp|udp` answers a line `VALUE` or an empty one with all values.

It passes a new value on to PEERS once and never catches up, so what it has after a restart comes from its own file. It needs
a second to stop, and only then stores `saved`. With SIGINT it relies on Python's own handler, and it exits at the end of its
input if NEEDS_INPUT is set.
"""

import os
import signal
import socket
import socketserver
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

KIND = socket.SOCK_DGRAM if sys.argv[1] == "udp" else socket.SOCK_STREAM
file = open("values", "a+", buffering=1)
file.seek(0)
values = set(file.read().split())


def tell(peer, value):
    """Returns whether the peer has answered."""
    host, port = peer.split(":")
    with suppress(OSError), socket.socket(type=KIND) as connection:
        connection.settimeout(20)
        connection.connect((host, int(port)))
        connection.send(f"{value}\n".encode())
        return bool(connection.recv(4096))


def store(value):
    values.add(value)
    file.write(f"{value}\n")


class Handler(socketserver.DatagramRequestHandler if KIND == socket.SOCK_DGRAM else socketserver.StreamRequestHandler):
    def handle(self):
        value = self.rfile.readline().decode().strip()
        if value and value not in values:
            store(value)
            for peer in os.environ["PEERS"].split(","):
                threading.Thread(target=tell, args=(peer, value), daemon=True).start()
        self.wfile.write(" ".join(values).encode() + b"\n")


def serve():
    time.sleep(float(os.environ.get("LOADS_FOR", 0)))
    if "EARLIER" in os.environ and not tell(os.environ["EARLIER"], ""):
        store("too-early")
    kind = socketserver.ThreadingUDPServer if KIND == socket.SOCK_DGRAM else socketserver.ThreadingTCPServer
    kind.allow_reuse_address = kind.daemon_threads = True
    server = kind(("0.0.0.0", int(os.environ["PORT"])), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    Path("state").write_text("listening")
    if "NEEDS_INPUT" in os.environ:
        sys.stdin.read()
        os._exit(1)
    threading.Event().wait()


if "NEEDS_INPUT" not in os.environ:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
try:
    serve()
except KeyboardInterrupt:
    time.sleep(1)
    store("saved")
    Path("state").write_text("stopped")
