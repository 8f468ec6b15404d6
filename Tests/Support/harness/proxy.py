"""A proxy that ends TLS, as port forwarders in the cloud do."""

from __future__ import annotations

import select
import socket
import ssl
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer


@contextmanager
def tls_proxy(upstream: int, folder: Path) -> Iterator[int]:
    """Forwards to a port of the loopback, and yields its own port. Its self-signed certificate lies in `folder`."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=proxy -keyout key -out certificate"
    subprocess.run(command.split(), cwd=folder, capture_output=True, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "certificate", folder / "key")

    class Forwarder(BaseRequestHandler):
        def handle(self) -> None:
            with (
                suppress(OSError),  # Browsers drop connections at any time.
                context.wrap_socket(self.request, server_side=True) as outer,
                socket.create_connection(("127.0.0.1", upstream)) as inner,
            ):
                while True:
                    source = select.select([outer, inner], [], [])[0][0]
                    if not (data := source.recv(65536)):
                        return
                    (inner if source is outer else outer).sendall(data)

    with ThreadingTCPServer(("127.0.0.1", 0), Forwarder) as server:
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
