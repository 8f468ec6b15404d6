"""A node that does what a test says: it runs the Python code that arrives at the Unix socket `orders`.

The code sees `listener`, which listens on PORT and accepts nothing by itself, and `ports`, those of all nodes by number.
What it assigns to `result` is the answer. Each order runs in a thread of its own.
"""

import json
import os
import socket
import socketserver
import traceback


class Order(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        scope = dict(shared, result=None)
        try:
            exec(self.rfile.read(), scope)
            answer = {"result": scope["result"]}
        except BaseException:
            answer = {"error": traceback.format_exc()}
        self.wfile.write(json.dumps(answer).encode())


class Orders(socketserver.ThreadingUnixStreamServer):
    daemon_threads = True


listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])), backlog=4_096)
with open("known-peers.json") as file:
    ports = {number: int(address.rpartition(":")[2]) for number, address in enumerate(json.load(file), 1)}
shared = {"listener": listener, "ports": ports, "kept": []}
Orders("orders", Order).serve_forever()
