"""Tells each peer where it sees the others, and relays for those that cannot reach each other."""

import json
import os
import socket

own = socket.socket(type=socket.SOCK_DGRAM)
own.bind((os.environ["HOST"], int(os.environ["PORT"])))
peers: dict[str, tuple[str, int]] = {}

while True:
    data, source = own.recvfrom(65536)
    try:
        message = json.loads(data)
        if message["type"] == "REGISTER":
            # The source is the port that the peer's NAT has mapped, which the peer itself cannot know.
            if peers.get(message["from"]) != source:
                print(f"{message['from']} is at {source[0]}:{source[1]}", flush=True)
            peers[message["from"]] = source
            own.sendto(json.dumps({"type": "PEERS", "peers": peers}).encode(), source)
        elif message["to"] in peers:
            own.sendto(data, peers[message["to"]])
    except (ValueError, KeyError, TypeError) as error:
        print(f"ignored a datagram from {source[0]}: {error!r}", flush=True)
