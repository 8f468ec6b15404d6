"""A network of hosts on one machine: each has a namespace of its own, and a switch in this process that delays what they say.

Needs root, and a network namespace that nobody else uses. The kernel removes everything when the process ends.
"""

from __future__ import annotations

import ctypes
import fcntl
import os
import select
import shutil
import socket
import struct
import subprocess
import threading
import time
from collections import deque
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

NEW_NETWORK = 0x40000000  # CLONE_NEWNET
libc = ctypes.CDLL(None, use_errno=True)


def check(result: int) -> None:
    if result != 0:
        code = ctypes.get_errno()
        raise OSError(code, os.strerror(code))


def enter_own_network() -> bool:
    """Moves this thread, and so the processes that it starts, into a new network that has only a loopback.

    Questions for names, broadcasts and multicasts cannot leave it, and every port is free. Returns false if this user or
    this machine cannot make such a network.
    """
    if shutil.which("ip") is None or libc.unshare(NEW_NETWORK) != 0:
        return False
    for words in ["link set lo up", "route add 224.0.0.0/4 dev lo"]:
        subprocess.run(["ip", *words.split()], check=True)
    return True


class Host:
    """A machine with one address."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.is_plugged_in = True
        self._in_thread(self._set_up)

    def _set_up(self) -> None:
        check(libc.unshare(NEW_NETWORK))
        self._namespace = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self.card = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        # TUNSETIFF with IFF_TAP and IFF_NO_PI: whole Ethernet frames.
        fcntl.ioctl(self.card, 0x400454CA, struct.pack("16sH22x", b"card", 0x1002))
        for words in ["link set lo up", f"address add {self.address}/24 dev card", "link set card up"]:
            subprocess.run(["ip", *words.split()], check=True)

    def run(self, work: Callable[[], T]) -> T:
        """Does some work on this host: processes that it starts stay there."""

        def inside() -> T:
            check(libc.setns(self._namespace, NEW_NETWORK))
            return work()

        return self._in_thread(inside)

    @staticmethod
    def _in_thread(work: Callable[[], T]) -> T:
        # A namespace belongs to a thread, so the caller keeps its own.
        outcome: list = []

        def body() -> None:
            try:
                outcome.append((work(), None))
            except Exception as error:  # noqa: BLE001 - raised again in the caller's thread
                outcome.append((None, error))

        thread = threading.Thread(target=body)
        thread.start()
        thread.join()
        result, error = outcome[0]
        if error is not None:
            raise error
        return result


class Network:
    """Connects hosts. `delay` is how long a frame takes, in seconds."""

    def __init__(self, hosts: list[Host]) -> None:
        self.hosts = hosts
        self.delay = 0.0
        threading.Thread(target=self._carry, daemon=True).start()

    def _carry(self) -> None:
        cards = {host.card: host for host in self.hosts}
        under_way: deque[tuple[float, Host, bytes]] = deque()
        while True:
            pause = max(0.0, under_way[0][0] - time.monotonic()) if under_way else None
            for card in select.select(list(cards), [], [], pause)[0]:
                under_way.append((time.monotonic() + self.delay, cards[card], os.read(card, 65536)))
            while under_way and under_way[0][0] <= time.monotonic():
                _, sender, frame = under_way.popleft()
                for host in self.hosts:
                    if host is not sender and host.is_plugged_in and sender.is_plugged_in:
                        self._deliver(frame, host)

    @staticmethod
    def _deliver(frame: bytes, host: Host) -> None:
        try:
            os.write(host.card, frame)
        except BlockingIOError:
            pass  # as on a busy network, TCP sends it again


class NameServer:
    """Answers questions for IPv4 addresses (RFC 1035, section 4) from `names`; other names do not exist."""

    def __init__(self, host: Host) -> None:
        self.names: dict[str, str] = {}
        self._socket = host.run(lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        self._socket.bind((host.address, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        while True:
            question, client = self._socket.recvfrom(512)
            labels, place = [], 12
            while question[place]:
                labels.append(question[place + 1 : place + 1 + question[place]].decode())
                place += 1 + question[place]
            kind = struct.unpack("!H", question[place + 1 : place + 3])[0]
            address = self.names.get(".".join(labels).lower())
            has_answer = address is not None and kind == 1
            head = question[:2] + struct.pack("!HHHHH", 0x8180 if address else 0x8183, 1, has_answer, 0, 0)
            answer = b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 0, 4) + socket.inet_aton(address) if has_answer else b""
            self._socket.sendto(head + question[12 : place + 5] + answer, client)
