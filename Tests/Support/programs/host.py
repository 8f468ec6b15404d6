"""A node that uses its sockets as a test says: it runs the Python code that arrives at the Unix socket `orders`.

The value of the code's last expression is the answer, and its variables stay. The code sees the functions below, `inbox`,
a UDP socket on PORT of all addresses, and NAME, HOST and PORT. With the argument `tcp`, the node also serves on PORT.
"""

import ast
import ctypes
import errno
import json
import os
import socket
import socketserver
import struct
import sys
import threading
import traceback

NAME, HOST, PORT = os.environ["NAME"], os.environ["HOST"], int(os.environ["PORT"])
TIMEOUT = 10
#: SO_RCVBUFFORCE lets root exceed the machine's limit for SO_RCVBUF.
SO_RCVBUFFORCE = 33


def family_of(host):
    return socket.AF_INET6 if ":" in host else socket.AF_INET


def udp(host="0.0.0.0", port=None, options=()):
    """Returns a UDP socket with these options of SOL_SOCKET; it is bound only if it has a port."""
    made = socket.socket(family_of(host), socket.SOCK_DGRAM)
    made.settimeout(TIMEOUT)
    for option in options:
        made.setsockopt(socket.SOL_SOCKET, option, 1)
    if port is not None:
        made.bind((host, port))
    return made


def take(source, count=1):
    """Returns the next datagrams, each as its text and its sender's host and port."""
    return [[data.decode("latin-1"), *sender[:2]] for data, sender in (source.recvfrom(1 << 16) for _ in range(count))]


def texts_before(source, last):
    """Returns the texts of the datagrams that arrive before the one with the text `last`."""
    return list(iter(lambda: take(source)[0][0], last))


def waiting(source):
    """Returns the texts of the datagrams that have arrived already."""
    texts = []
    source.setblocking(False)
    try:
        while True:
            texts.append(take(source)[0][0])
    except BlockingIOError:
        return texts
    finally:
        source.settimeout(TIMEOUT)


def sendmmsg(source, datagrams):
    """Sends pairs of bytes and an IPv4 address in one call, and returns the length that it reports for each sent one."""
    buffers, headers = [], b""

    def pointer(data):
        buffers.append(ctypes.create_string_buffer(data))
        return ctypes.addressof(buffers[-1])

    for data, (host, port) in datagrams:
        address = struct.pack("=H", socket.AF_INET) + struct.pack("!H4s8x", port, socket.inet_aton(host))
        piece = struct.pack("PN", pointer(data), len(data))
        headers += struct.pack("PIPNPNi4xI4x", pointer(address), len(address), pointer(piece), 1, 0, 0, 0, 0)
    array = ctypes.create_string_buffer(headers)
    count = ctypes.CDLL(None, use_errno=True).sendmmsg(source.fileno(), array, len(datagrams), 0)
    if count < 0:
        raise OSError(ctypes.get_errno(), "sendmmsg")
    return [struct.unpack_from("I", array, 64 * index + 56)[0] for index in range(count)]


def in_background(work, *arguments):
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


def serve(host, port):
    """Listens for connections, tells each caller NAME and the caller's address, and closes. IPv6 serves only IPv6."""
    listener = socket.create_server((host, port), family=family_of(host))

    def answer():
        while True:
            connection, caller = listener.accept()
            with connection:
                # The caller may have gone already.
                error_of(lambda: connection.sendall(f"{NAME} {caller[0]}\n".encode()))

    in_background(answer)
    return listener.getsockname()[1]


def error_of(work):
    """Returns the name of the error that some work ends with, or its result."""
    try:
        return work()
    except OSError as error:
        return errno.errorcode.get(error.errno, type(error).__name__)


def ask(host, port):
    """Returns the line that a server says, or the name of the error."""

    def read():
        with socket.create_connection((host, port), TIMEOUT) as connection:
            return connection.makefile().readline().strip()

    return error_of(read)


class Flood:
    """Sends datagrams from `inbox` without a pause, and counts them and the errors."""

    def __init__(self, address, threads=2):
        self.sent, self.errors, self._is_running = 0, set(), True
        self._threads = [in_background(self._send, address) for _ in range(threads)]

    def _send(self, address):
        while self._is_running:
            try:
                inbox.sendto(b"flood", address)
                self.sent += 1
            except OSError as error:
                self.errors.add(errno.errorcode[error.errno])

    def stop(self):
        """Returns how many threads hang in their call."""
        self._is_running = False
        for thread in self._threads:
            thread.join(TIMEOUT / 2)
        return sum(thread.is_alive() for thread in self._threads)


class Order(socketserver.StreamRequestHandler):
    def handle(self):
        try:
            code = ast.parse(self.rfile.read())
            last = code.body.pop().value if isinstance(code.body[-1], ast.Expr) else ast.Constant(None)
            exec(compile(code, "order", "exec"), globals())
            result = eval(compile(ast.fix_missing_locations(ast.Expression(last)), "order", "eval"), globals())
            answer = {"result": result}
        except Exception:
            answer = {"error": traceback.format_exc()}
        self.wfile.write(json.dumps(answer, default=repr).encode())


class Orders(socketserver.ThreadingUnixStreamServer):
    daemon_threads = True


if os.path.exists("orders"):
    os.unlink("orders")
orders = Orders("orders", Order)
inbox = udp("0.0.0.0", PORT)
if error_of(lambda: inbox.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)):
    inbox.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 24)
if "tcp" in sys.argv:
    serve("0.0.0.0", PORT)
orders.serve_forever()
