"""A node among OpenDHT's that measures the network with its own clock. Each connection brings one order as a line of JSON."""

from __future__ import annotations

import json
import os
import socket
import socketserver
import time
from concurrent.futures import ThreadPoolExecutor

HOST = "127.0.0.1"
STREAM_BYTES = 1_000_000


def ping(port: int) -> float | None:
    """Returns the milliseconds until an OpenDHT node answers a ping, or None if it does not."""
    # MessagePack for {a: {id}, q: "ping", t, y: "q", s: true}. The last member keeps the probe out of the routing tables.
    question = b"\x85\xa1a\x81\xa2id\xc4\x14" + os.urandom(20) + b"\xa1q\xa4ping\xa1t\x01\xa1y\xa1q\xa1s\xc3"
    with socket.socket(type=socket.SOCK_DGRAM) as own:
        own.settimeout(2)
        own.bind((HOST, 0))
        began = time.perf_counter()
        own.sendto(question, (HOST, port))
        try:
            own.recv(2048)
        except TimeoutError:
            return None
        return (time.perf_counter() - began) * 1000


def upload(port: int) -> float:
    """Sends a stream to another probe, and returns the bytes a second that it has seen."""
    with socket.create_connection((HOST, port)) as connection:
        connection.sendall(b'["receive"]\n' + bytes(STREAM_BYTES))
        return float(connection.makefile().readline())


class Order(socketserver.StreamRequestHandler):
    def receive(self) -> float:
        """Times the middle half of a stream, when all streams of its sender are under way."""
        self.rfile.read(STREAM_BYTES // 4)
        began = time.perf_counter()
        rate = len(self.rfile.read(STREAM_BYTES // 2)) / (time.perf_counter() - began)
        self.rfile.read(STREAM_BYTES // 4)
        return rate

    def handle(self) -> None:
        answer: object
        match json.loads(self.rfile.readline() or "null"):
            case ["ping", *ports]:
                answer = [ping(port) for port in ports]
            case ["upload", *ports]:
                with ThreadPoolExecutor(len(ports)) as threads:
                    answer = list(threads.map(upload, ports))
            case ["receive"]:
                answer = self.receive()
            case _:
                return  # the supervisor's health check
        self.wfile.write(json.dumps(answer).encode() + b"\n")


socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((HOST, int(os.environ["PORT"])), Order).serve_forever()
