"""Runs a command on several hosts, and carries the kernel's own packets between them with delay, rate and loss.

    router.py '{"delays": [[0, 0.05], [0.05, 0]], "rate": 125000, "loss": 0.02}' COMMAND…

Each host is a network namespace whose only way out is this process. Host N has the address 10.0.0.N, and NODE_ID=node-N.
`delays` are the seconds from each host to each other, and `rate` is each host's uplink in bytes per second.
A delay of null loses all packets. Each line of input replaces the first argument, and is answered with an empty line.
This needs root and `ip`, and ends with its standard input.
"""

from __future__ import annotations

import ctypes
import fcntl
import heapq
import json
import os
import random
import select
import struct
import subprocess
import sys
import time

CLONE_NEWNET, TUNSETIFF, TUN_WITHOUT_HEADER = 0x40000000, 0x400454CA, 0x1001
#: An uplink drops the packets that would wait longer.
QUEUE_SECONDS = 1.0


def enter_new_host(number: int) -> int:
    """Moves this process into a new namespace, and returns the descriptor at which its packets leave and arrive."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot make a network namespace")
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"line", TUN_WITHOUT_HEADER))
    setup = f"link set line up txqueuelen 10000\naddress add 10.0.0.{number} dev line\nroute add 10.0.0.0/24 dev line congctl cubic"
    subprocess.run(["ip", "-batch", "-"], input=setup, text=True, check=True)
    # Each connection has to start afresh, without what the kernel has learned from earlier ones.
    with open("/proc/sys/net/ipv4/tcp_no_metrics_save", "w") as setting:
        setting.write("1")
    return device


def carry(devices: list[int], delays: list[list[float | None]], rate: float, loss: float) -> None:
    under_way: list[tuple[float, int, bytes]] = []
    free_at = [0.0] * len(devices)
    while True:
        ready = select.select([0, *devices], [], [], max(0, under_way[0][0] - time.monotonic()) if under_way else None)[0]
        if 0 in ready:
            if not (line := sys.stdin.readline()):
                return
            delays, rate, loss = (json.loads(line)[key] for key in ("delays", "rate", "loss"))
            print(flush=True)
            continue
        now = time.monotonic()
        for device in ready:
            packet = os.read(device, 2048)
            sender, receiver = devices.index(device), packet[19] - 1
            if packet[0] >> 4 == 4 and free_at[sender] < now + QUEUE_SECONDS and random.random() >= loss:
                free_at[sender] = max(now, free_at[sender]) + len(packet) / rate
                if (delay := delays[sender][receiver]) is not None:
                    heapq.heappush(under_way, (free_at[sender] + delay, devices[receiver], packet))
        while under_way and under_way[0][0] <= now:
            os.write(*heapq.heappop(under_way)[1:])


def main() -> None:
    network = json.loads(sys.argv[1])
    devices, programs = [], []
    try:
        for number in range(1, len(network["delays"]) + 1):
            devices.append(enter_new_host(number))
            programs.append(subprocess.Popen(sys.argv[2:], env={**os.environ, "NODE_ID": f"node-{number}"}))
        carry(devices, **network)
    finally:
        for program in programs:
            program.kill()
            program.wait()


if __name__ == "__main__":
    main()
