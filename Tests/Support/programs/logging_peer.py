"""A peer that appends each value to a file, and passes its values on to the peers in PEERS.

A client sends the line `put VALUE` or `get`. The file is LOG, by default wal.log in the working directory.
"""

from __future__ import annotations

import os
import socket
import threading
import time

LOG = os.environ.get("LOG", "wal.log")
lock = threading.Lock()


def values() -> list[str]:
    if not os.path.exists(LOG):
        return []
    with open(LOG) as log:
        return log.read().split()


def store(new: list[str]) -> None:
    with lock, open(LOG, "a") as log:
        known = values()
        log.writelines(f"{value}\n" for value in new if value not in known)


def serve(client: socket.socket) -> None:
    with client:
        try:
            for line in client.makefile():
                command, *operands = line.split()
                store(operands)
                client.sendall(b"ok\n" if command == "put" else f"has {' '.join(values())}\n".encode())
        except OSError as error:
            print("lost a client:", error, flush=True)


def exchange_values(host: str, port: str) -> None:
    while True:
        try:
            with socket.create_connection((host, int(port)), timeout=1) as link, link.makefile() as answers:
                while True:
                    link.sendall(f"sync {' '.join(values())}\n".encode())
                    store(answers.readline().split()[1:])
                    time.sleep(0.1)
        except OSError:
            time.sleep(0.1)


def main() -> None:
    server = socket.create_server(("", 8000))
    for address in os.environ.get("PEERS", "").replace(",", " ").split():
        threading.Thread(target=exchange_values, args=address.split(":"), daemon=True).start()
    while True:
        threading.Thread(target=serve, args=[server.accept()[0]], daemon=True).start()


if __name__ == "__main__":
    main()
