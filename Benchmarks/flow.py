"""A node that times TCP by its own clock. It takes orders, lines of JSON, at a Unix socket in the folder that it is given."""

from __future__ import annotations

import json
import os
import socket
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

PORT = 7000
#: The hosts to send to, each with those that it passes the bytes on to.
Tree = dict[str, Any]


def dial(host: str, size: int, below: Tree | None) -> socket.socket:
    """Announces a transfer. Unless `below` is None, waits until those hosts are connected too."""
    link = socket.create_connection((host, PORT))
    link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    link.sendall(json.dumps([size, below]).encode() + b"\n")
    if below is not None:
        link.recv(1)
    return link


def deliver(links: list[socket.socket], size: int) -> float:
    """Returns when the last host had all bytes. The hosts share the machine's clock."""

    def send(link: socket.socket) -> float:
        with link:
            link.sendall(bytes(size))
            return float(link.makefile().readline())

    with ThreadPoolExecutor(len(links) + 1) as threads:
        return max(threads.map(send, links), default=time.monotonic())


def receive(link: socket.socket) -> None:
    with link, link.makefile("rb") as stream, suppress(ConnectionError):
        if line := stream.readline():
            size, tree = json.loads(line)
            links = [dial(host, size, below) for host, below in (tree or {}).items()]
            if tree is not None:
                link.sendall(b"!")
            stream.read(size)
            link.sendall(f"{deliver(links, size)}\n".encode())


def transfer(host: str, size: int) -> float:
    """Returns the seconds from dialling until the host has the bytes."""
    began = time.monotonic()
    return deliver([dial(host, size, None)], size) - began


def spread(tree: Tree, size: int) -> float:
    """Returns the seconds until all hosts have the bytes, over connections that are open already."""
    links = [dial(host, size, below) for host, below in tree.items()]
    began = time.monotonic()
    return deliver(links, size) - began


def connect(host: str, port: int) -> float:
    """Returns the seconds until `connect` has succeeded or is refused."""
    began = time.monotonic()
    with suppress(ConnectionRefusedError):
        socket.create_connection((host, port)).close()
    return time.monotonic() - began


def fill(host: str) -> float:
    """Returns how many bytes a new socket accepts in a second."""
    with dial(host, 10**8, None) as link:
        count, end = 0, time.monotonic() + 1
        while time.monotonic() < end:
            try:
                count += link.send(bytes(16_000), socket.MSG_DONTWAIT)
            except BlockingIOError:
                time.sleep(0.01)
        return count


def follow(link: socket.socket) -> None:
    orders: list[Callable[..., float]] = [transfer, spread, connect, fill]
    with link:
        name, *arguments = json.loads(link.makefile().readline())
        link.sendall(f"{next(order for order in orders if order.__name__ == name)(*arguments)}\n".encode())


def serve(listener: socket.socket, handle: Callable[[socket.socket], None]) -> None:
    while True:
        threading.Thread(target=handle, args=[listener.accept()[0]]).start()


if __name__ == "__main__":
    threading.Thread(target=serve, args=[socket.create_server(("", PORT)), receive]).start()
    serve(socket.create_server(f"{sys.argv[1]}/{os.environ['NODE_ID']}.orders", family=socket.AF_UNIX), follow)
