"""A set of values in a file, on a single node, whose rare work has gaps in which a crash loses all values.

    steps.py [GAP…]

It answers `ADD v1`, `LIST`, `COMPACT`, `MOVE` and `STATUS`. It rewrites its file at `COMPACT`, at `MOVE`, at its start and at
its stop. Each of the gaps `compact`, `move`, `start` and `stop` makes it delete the old file too early there.
With the gap `aside`, `COMPACT` then also renames the file away and back.
"""

import os
import signal
import socket
import sys
import tempfile
from pathlib import Path

DATA = Path("data")
values = DATA.read_text().split() if DATA.exists() else []


def rewrite(occasion):
    descriptor, name = tempfile.mkstemp(prefix=f"{occasion}-", suffix=".new", dir=".")
    with open(descriptor, "w") as file:
        file.writelines(f"{value}\n" for value in values)
    if occasion in sys.argv:
        DATA.unlink(missing_ok=True)
    os.rename(name, DATA)
    if occasion == "compact" and "aside" in sys.argv:
        os.rename(DATA, "aside")
        os.rename("aside", DATA)


def stop(*_):
    rewrite("stop")
    sys.exit()


def answer(verb="", value=""):
    if verb == "ADD":
        values.append(value)
        with DATA.open("a") as file:
            file.write(f"{value}\n")
    if verb in ("COMPACT", "MOVE"):
        rewrite(verb.lower())
    return " ".join(["OK", *(values if verb == "LIST" else [])])


rewrite("start")
signal.signal(signal.SIGTERM, stop)
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while True:
    with server.accept()[0] as client:
        try:
            client.sendall(f"{answer(*client.recv(999).decode().split())}\n".encode())
        except ConnectionError:
            print("a client has gone", flush=True)
