"""A node without a TCP port: greeter.py HOST:PORT. It greets that peer over UDP, and notes the greetings that it gets."""

import os
import socket
import sys
import time
from contextlib import suppress
from itertools import count
from pathlib import Path
from threading import Thread

host, port = sys.argv[1].split(":")
udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)  # also for IPv4, because a place may lack either
udp.bind(("", int(os.environ["PORT"])))


def greet() -> None:
    for number in count():
        with suppress(OSError):  # the peer's name may not exist yet
            family, *_, peer = socket.getaddrinfo(host, port, type=socket.SOCK_DGRAM)[0]
            address = f"::ffff:{peer[0]}" if family == socket.AF_INET else peer[0]
            udp.sendto(f"hello {number}".encode(), (address, int(port)))
        time.sleep(0.05)


Thread(target=greet, daemon=True).start()
previous = None
while True:
    greeting = udp.recv(100)
    Path("greeted").touch()
    if greeting == previous:
        print("twice:", greeting.decode(), flush=True)
    previous = greeting
