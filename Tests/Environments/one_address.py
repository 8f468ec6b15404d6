"""One of two nodes that listen on a single address of localhost, IPv4 if there is one, and dial each other by name."""

import os
import socket
import threading
import time
from pathlib import Path

PORTS = {4301, 4302}


def greet(port: int) -> None:
    """Greets on the first connection only, so the greeting is lost if that leads nowhere."""
    while True:
        try:
            link = socket.create_connection(("localhost", port))
            break
        except OSError:
            time.sleep(0.05)
    with link:
        link.sendall(b"hello\n")
        link.recv(1)


own = int(os.environ["PORT"])
(other,) = PORTS - {own}
if own > other:
    time.sleep(0.5)  # a slow start, so that the other node dials first
family, *_, address = min(socket.getaddrinfo("localhost", own, type=socket.SOCK_STREAM))
server = socket.create_server(address, family=family)
threading.Thread(target=greet, args=[other]).start()
while True:
    with server.accept()[0] as connection:
        if connection.recv(6):
            Path("greeted").touch()
