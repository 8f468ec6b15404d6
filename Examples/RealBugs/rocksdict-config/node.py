"""A set in rocksdict, for the hunt. `ADD x` answers after a synced write, and `LIST` shows the set."""

import os
import socketserver

import rocksdict  # type: ignore[import-not-found]

database = rocksdict.Rdict("data")
synced = rocksdict.WriteOptions()
synced.sync = True


class Client(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        match self.rfile.readline().decode().split():
            case ["ADD", value]:
                database.put(value, "", synced)
                self.wfile.write(b"OK\n")
            case ["LIST"]:
                self.wfile.write(f"OK {' '.join(database.keys())}\n".encode())


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


Server(("127.0.0.1", int(os.environ["PORT"])), Client).serve_forever()
