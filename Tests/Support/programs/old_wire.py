"""Stands in for the wire process of an earlier version, in the cluster directory given as argument.

It takes the nodes' intercepted calls over from the real one, which it ends, waits for the next daemon, returns them, and
exits when it is told to. With a further argument it exits as soon as the daemon has connected.
"""

import array
import json
import os
import signal
import socket
import sys

PATH = ".supervisor/wire.sock"


def receive(link: socket.socket) -> tuple[dict | None, list[int]]:
    """One message, which is short enough for a packet, and its descriptors; short forms are None."""
    packet, ancillary, _, _ = link.recvmsg(1 << 16, socket.CMSG_SPACE(16))
    assert packet, "the other process has gone"
    numbers = array.array("i")
    for _, _, data in ancillary:
        numbers.frombytes(data[: len(data) - len(data) % numbers.itemsize])
    return (json.loads(packet[1:]) if packet[1:2] == b"{" else None), list(numbers)


def send(link: socket.socket, message: dict, numbers: list[int]) -> None:
    rights = [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", numbers))] if numbers else []
    link.sendmsg([b"\0" + json.dumps(message).encode()], rights)


def main() -> None:
    os.chdir(sys.argv[1])
    kept, real = [], 0
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as link:
        link.connect(PATH)
        while True:
            message, numbers = receive(link)
            if message and message["type"] == "hello":
                real = os.pidfd_open(message["pid"])
            elif message and message["type"] == "calls":
                kept.append((message, numbers))
            elif message and message["type"] == "complete":
                break
        signal.pidfd_send_signal(real, signal.SIGKILL)
    os.unlink(PATH)
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(PATH)
        listener.listen()
        print("ready", flush=True)
        daemon, _ = listener.accept()
    if len(sys.argv) > 2:
        return
    send(daemon, {"type": "hello", "version": "0.0.1", "pid": os.getpid()}, [])
    for message, numbers in kept:
        send(daemon, message, numbers)
    send(daemon, {"type": "complete"}, [])
    while (receive(daemon)[0] or {}).get("type") != "end":
        pass


main()
