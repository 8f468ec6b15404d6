"""The server.py that the guide supposes its reader to bring: a store for HTTP and for lines.

Its bug: a node passes each write on once, and does not try again.
"""

import argparse
import socket
from http.server import BaseHTTPRequestHandler
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Thread

parser = argparse.ArgumentParser()
parser.add_argument("--id", type=int)
parser.add_argument("--port", type=int, default=9000)
parser.add_argument("--http", type=int, default=8080)
parser.add_argument("--peers", required=True)
options = parser.parse_args()
store: dict[str, str] = {}


def write(key: str, value: str) -> None:
    store[key] = value
    for peer in options.peers.split(","):
        host, port = peer.split(":")
        try:
            with socket.create_connection((host, int(port))) as link:
                link.sendall(f"COPY {key} {value}\n".encode())
                link.recv(16)
        except OSError as error:
            print(peer, error)


class Lines(StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            answer = "OK"
            match line.decode().split():
                case ["SET", key, value]:
                    write(key, value)
                case ["COPY", key, value]:
                    store[key] = value
                case ["GET", key]:
                    answer = f"VALUE {store[key]}" if key in store else "NOT_FOUND"
                case ["add", value]:
                    write(value, value)
                case ["list"]:
                    answer = " ".join(store.values())
                case _:
                    answer = "ERROR"
            self.wfile.write(f"{answer}\n".encode())


class Web(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        write(self.path, self.path.removeprefix("/values/"))
        self.do_GET()

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(" ".join(store.values()).encode())


ThreadingTCPServer.allow_reuse_address = True
Thread(target=ThreadingTCPServer(("0.0.0.0", options.http), Web).serve_forever, daemon=True).start()
ThreadingTCPServer(("0.0.0.0", options.port), Lines).serve_forever()
