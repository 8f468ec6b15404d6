"""Creates a stream with three replicas, as soon as the servers have a leader."""

import socket
import sys

REQUEST = '{"name":"S","subjects":["s.*"],"num_replicas":3}'

while True:
    with socket.create_connection(("127.0.0.1", int(sys.argv[1])), timeout=1) as server:
        server.sendall(f'CONNECT {{"verbose":false}}\r\nSUB r 1\r\nPUB $JS.API.STREAM.CREATE.S r {len(REQUEST)}\r\n{REQUEST}\r\n'.encode())
        try:
            if '"error"' not in next(line for line in server.makefile() if "stream_create_response" in line):
                break
        except TimeoutError:
            continue
