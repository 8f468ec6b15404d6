"""A set of values, which the leaves exchange with a hub over UDP. With BUG=once, a leaf registers only until it is answered."""

import json
import os
import select
import socket
import time

HOST, HUB, PORT = os.environ["HOST"], os.environ["HUB"], int(os.environ["PORT"])
own = socket.socket(type=socket.SOCK_DGRAM)
own.bind((HOST, PORT))
listener = socket.create_server((HOST, PORT))
values: set[str] = set()
peers = {HUB: (HUB, PORT)} if HUB else {}
registers = True

while True:
    for address in peers.values():
        own.sendto(json.dumps([HOST, registers, sorted(values)]).encode(), address)
    next_round = time.monotonic() + 0.05
    while ready := select.select([own, listener], [], [], max(0, next_round - time.monotonic()))[0]:
        if own in ready:
            data, source = own.recvfrom(65536)
            name, is_registration, theirs = json.loads(data)
            values.update(theirs)
            if is_registration:
                peers[name] = source
            registers = os.environ["BUG"] != "once"
        else:
            with listener.accept()[0] as client:
                request = client.recv(65536).decode().split()
                if request[:1] == ["PUT"]:
                    values.add(request[1][1:])
                client.sendall(f"HTTP/1.0 200 OK\r\n\r\n{' '.join(values)}".encode())
