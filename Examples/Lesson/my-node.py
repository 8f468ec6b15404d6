# Your own node. Edit it, then press Again in the last step of the lesson.
import json, os
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Lock

port = int(os.environ["PORT"])
hello = json.dumps({"type": "HANDSHAKE", "data": [f"http://localhost:{port}"]})
pool, lock = [], Lock()

def store(transaction):
    with lock:
        if transaction not in pool:
            print("new:", transaction, flush=True)
            pool.append(transaction)
            Path("transactions.json").write_text(json.dumps(pool))

class Node(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"  # keeps the link open

    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if message["type"] == "TRANSACTION": store(message["data"])
        answer = hello if message["type"] == "HANDSHAKE" else '{"type":"SUCCESS","data":{}}'
        self.send_response(200)
        self.send_header("Content-Length", len(answer))
        self.end_headers()
        self.wfile.write(answer.encode())

# Listen, say hello to one peer, and fetch what happened before.
server = ThreadingHTTPServer(("localhost", port), Node)
peer = HTTPConnection(json.loads(Path("known-peers.json").read_text())[0].replace("ws://", ""))
peer.request("POST", "/handshake", hello, {"Content-Type": "application/json"})
peer.getresponse().read()
peer.request("GET", "/transactions")
for transaction in json.load(peer.getresponse()): store(transaction)
server.serve_forever()
