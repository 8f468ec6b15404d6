"""client.py PORT [VALUE]: sets or prints the data of ZooKeeper's root, in a new session."""

import socket
import struct
import sys


def sized(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


class Session:
    def __init__(self, port: str) -> None:
        self.link = socket.create_connection(("127.0.0.1", int(port)))
        self.stream = self.link.makefile("rb")
        self.ask(struct.pack(">iqiq", 0, 0, 10000, 0) + sized(bytes(16)))

    def ask(self, data: bytes) -> bytes:
        self.link.sendall(sized(data))
        return self.stream.read(struct.unpack(">i", self.stream.read(4))[0])

    def call(self, code: int, data: bytes) -> bytes:
        answer = self.ask(struct.pack(">ii", 1, code) + sized(b"/") + data)
        return answer[16:] if answer[12:16] == bytes(4) else sys.exit("error")

    def set(self, value: str) -> None:
        self.call(5, sized(value.encode()) + struct.pack(">i", -1))

    def get(self) -> str:
        answer = self.call(4, b"\0")
        return answer[4:4 + struct.unpack(">i", answer[:4])[0]].decode()


if __name__ == "__main__":
    session = Session(sys.argv[1])
    if sys.argv[2:]:
        session.set(sys.argv[2])
    else:
        print(session.get())
