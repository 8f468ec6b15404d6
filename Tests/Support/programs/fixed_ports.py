"""A replicated set whose ports are in its source: fixed_ports.py NUMBER tcp|udp [HOST…].

A test writes a port in the place of the 4000 below. Without hosts, node N has that port plus N. With hosts, all have that port.
The node listens on all addresses, and gossips its values. Clients send the lines `ADD VALUE` and `GET` over TCP.

The node reports into the folder OUTSIDE, on lines that begin with the directory of its cluster:

    clients    each request of a client
    heard      each peer of its own cluster, once
    strangers  gossip from another cluster, and datagrams whose source is not the sender's address
"""

import json
import os
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path
from threading import Lock, Thread

BASE_PORT = 4000
NUMBER, TRANSPORT, HOSTS = int(sys.argv[1]), sys.argv[2], sys.argv[3:]
NODES = [(host, BASE_PORT) for host in HOSTS] or [("127.0.0.1", BASE_PORT + number) for number in (1, 2, 3)]
PORT = NODES[NUMBER - 1][1]
CLUSTER = str(Path.cwd().parent)

saved = Path("values")
values = set(saved.read_text().split()) if saved.exists() else set()
heard = set()
lock = Lock()


def report(file, text):
    with Path(os.environ["OUTSIDE"], file).open("a") as stream:
        stream.write(f"{CLUSTER} {text}\n")


def add(more):
    with lock, saved.open("a") as stream:
        stream.write("".join(f"{value}\n" for value in set(more) - values))
        values.update(more)


def listed():
    with lock:
        return sorted(values)


def merge(data, source=None):
    message = json.loads(data)
    sender = message["sender"]
    if message["cluster"] != CLUSTER or source not in (None, NODES[sender - 1]):
        report("strangers", f"{source} {message}")
        return
    if sender not in heard:
        heard.add(sender)
        report("heard", f"{sender}>{NUMBER}")
    add(message["values"])


def serve(connection):
    with connection, suppress(OSError):
        for line in connection.makefile():
            if line.startswith("{"):
                with suppress(ValueError):  # a fault has cut the line short
                    merge(line)
            else:
                report("clients", line.strip())
                add(line.split()[1:])
                connection.sendall(" ".join([*listed(), "OK\n"]).encode())


def gossip():
    with lock:
        return json.dumps({"type": "VALUES", "cluster": CLUSTER, "sender": NUMBER, "values": sorted(values)}).encode() + b"\n"


def tell_over_tcp(peer):
    while True:
        with suppress(OSError), socket.create_connection(peer, timeout=1) as connection:
            while True:
                connection.sendall(gossip())
                time.sleep(0.03)
        time.sleep(0.03)


def tell_over_udp(peer):
    while True:
        with suppress(OSError):
            udp.sendto(gossip(), peer)
        time.sleep(0.03)


def receive():
    while True:
        merge(*udp.recvfrom(65535))


if TRANSPORT == "udp":
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("", PORT))
    Thread(target=receive, daemon=True).start()
listener = socket.create_server(("", PORT))
for peer in NODES[: NUMBER - 1] + NODES[NUMBER:]:
    Thread(target=tell_over_udp if TRANSPORT == "udp" else tell_over_tcp, args=[peer], daemon=True).start()
while True:
    Thread(target=serve, args=[listener.accept()[0]], daemon=True).start()
