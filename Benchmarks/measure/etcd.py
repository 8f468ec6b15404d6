"""A cluster of etcd with its default settings, and as much of gRPC as a put needs."""

from __future__ import annotations

import http.client
import json
import socket
import subprocess
import time
from contextlib import closing

from processes import free_base_port

from .meshes import Mesh

_DATA, _HEADERS, _SETTINGS, _WINDOW_UPDATE = 0, 1, 4, 8
_END_STREAM, _END_HEADERS = 1, 4


class EtcdCluster(Mesh):
    """Formed when all members know the same leader."""

    program = "etcd"

    def __init__(self, nodes: int) -> None:
        super().__init__(nodes)
        # For each member a port for clients, and one for the other members.
        self.base_port = free_base_port(2 * nodes)
        self._processes: list[subprocess.Popen[bytes]] = []

    @staticmethod
    def missing() -> str | None:
        return None if Mesh.find("etcd") else "etcd is not installed: Benchmarks/install"

    def form(self) -> None:
        peers = {number: f"http://127.0.0.1:{self.port(self.nodes + number)}" for number in range(1, self.nodes + 1)}
        for number, peer in peers.items():
            address = f"http://127.0.0.1:{self.port(number)}"
            command = [
                str(Mesh.find("etcd")), "--name", f"node-{number}", "--data-dir", f"node-{number}",
                "--listen-client-urls", address, "--advertise-client-urls", address,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", ",".join(f"node-{other}={url}" for other, url in peers.items()),
            ]
            self._processes.append(subprocess.Popen(command, cwd=self.directory, stderr=subprocess.DEVNULL))
        self.leader_port()

    def _status(self, number: int) -> tuple[str, str | None]:
        """The ids of a member and of its leader."""
        with closing(http.client.HTTPConnection("127.0.0.1", self.port(number), timeout=10)) as connection:
            connection.request("POST", "/v3/maintenance/status", "{}")
            status = json.loads(connection.getresponse().read())
        return status["header"]["member_id"], status.get("leader")

    def leader_port(self) -> int:
        """Waits until the members agree on a leader, and returns its port for clients."""
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            if any(process.poll() is not None for process in self._processes):
                raise RuntimeError("a member of etcd has exited")
            try:
                members, leaders = zip(*map(self._status, range(1, self.nodes + 1)))
                if len(set(leaders)) == 1 and leaders[0] in members:
                    return self.port(members.index(leaders[0]) + 1)
            except (OSError, KeyError):
                pass  # a member does not serve yet
            time.sleep(0.02)
        raise TimeoutError(f"etcd of {self.nodes}: no leader within 60 s")

    def end(self) -> None:
        for process in self._processes:
            process.kill()
        for process in self._processes:
            process.wait()

    def pids(self) -> list[int]:
        return [process.pid for process in self._processes]


def _frame(kind: int, flags: int, payload: bytes) -> bytes:
    """A frame of HTTP/2 (RFC 9113, section 4.1) with the stream 0."""
    return len(payload).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, 0]) + payload


def greet(connection: socket.socket) -> None:
    """Begins HTTP/2, with a window that the answers of a run never fill."""
    window = _frame(_WINDOW_UPDATE, 0, (1 << 30).to_bytes(4, "big"))
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + _frame(_SETTINGS, 0, b"") + window)


def _literal(index: bytes, value: bytes) -> bytes:
    """A header that no table keeps (RFC 7541, section 6.2.2)."""
    return index + bytes([len(value)]) + value


#: POST and http from HPACK's static table, and then :path, :authority, content-type and te.
_PUT_HEADERS = _frame(
    _HEADERS,
    _END_HEADERS,
    b"\x83\x86"
    + _literal(b"\x04", b"/etcdserverpb.KV/Put")
    + _literal(b"\x01", b"localhost")
    + _literal(b"\x0f\x10", b"application/grpc")
    + _literal(b"\x00\x02te", b"trailers"),
)


def _field(number: int, value: bytes) -> bytes:
    """A field of Protocol Buffers with fewer than 16,384 bytes."""
    high, low = divmod(len(value), 128)
    return bytes([number << 3 | 2, *([low | 128, high] if high else [low])]) + value


def put(key: str, value: str) -> bytes:
    """The frames of one call. Benchmarks/writers.c fills in their stream."""
    request = _field(1, key.encode()) + _field(2, value.encode())
    return _PUT_HEADERS + _frame(_DATA, _END_STREAM, b"\0" + len(request).to_bytes(4, "big") + request)
