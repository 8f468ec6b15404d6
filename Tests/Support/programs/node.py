"""A node that talks in JSON over WebSocket or in lines, and logs what happens on its links; README.md describes both.

python3 node.py websocket|lines
"""

import asyncio
import errno
import json
import logging
import os
import sys
import time
from pathlib import Path

SPEAKS_WEBSOCKET = sys.argv[1] == "websocket"
if SPEAKS_WEBSOCKET:
    import websockets

    logging.getLogger("websockets.server").setLevel(logging.CRITICAL)  # the supervisor connects and says nothing
    BROKEN = (OSError, websockets.WebSocketException)
else:
    BROKEN = (OSError,)

OWN_PORT = int(os.environ["PORT"])
links = {}  # port → the open connection that we dialled
passed_at = 0.0


class Lines:
    """A TCP connection with a text in each line, used like one of the websockets library."""

    def __init__(self, reader, writer):
        self.reader, self.writer = reader, writer

    async def send(self, text):
        self.writer.write(text.encode() + b"\n")
        await self.writer.drain()

    async def __aiter__(self):
        while line := await self.reader.readline():
            yield line

    async def close(self):
        self.writer.close()


async def connect(port):
    if SPEAKS_WEBSOCKET:
        return await websockets.connect(f"ws://localhost:{port}", open_timeout=None)
    return Lines(*await asyncio.open_connection("localhost", port))


async def serve():
    if SPEAKS_WEBSOCKET:
        return await websockets.serve(receive, "localhost", OWN_PORT)
    return await asyncio.start_server(accept, "localhost", OWN_PORT)


async def accept(reader, writer):
    try:
        await receive(Lines(reader, writer))
    except OSError:
        pass  # the connection broke; the end that dialled it logs that
    writer.close()


def log(*words):
    print(*words, flush=True)


def message(kind, data):
    return json.dumps({"type": kind, "data": data}, separators=(",", ":"))


async def keep_linked(port):
    while True:
        try:
            link = await asyncio.wait_for(connect(port), timeout=1)
            await link.send(message("HELLO", os.environ["NAME"]))
            links[port] = link
            log("linked", port)
            await receive(link, port)
        except BROKEN as error:  # a TimeoutError is an OSError
            if port not in links:
                log("failed", port, error_name(error))
        if link := links.pop(port, None):
            log("closed", port)
            await link.close()
        await asyncio.sleep(0.1)


def error_name(error):
    """The name of an errno, also of one that asyncio has put into the text of an error for several addresses."""
    if isinstance(error, TimeoutError) and not error.errno:
        return "ETIMEDOUT"
    if isinstance(error, OSError) and error.errno:
        return errno.errorcode[error.errno]
    return "ECONNREFUSED" if "Errno 111" in str(error) else type(error).__name__


async def receive(connection, port=None):
    global passed_at
    async for text in connection:
        received = json.loads(text)
        match received["type"]:
            case "PASS":
                passed_at = time.monotonic()
                text = json.dumps(received["data"], separators=(",", ":"))
                # A broken link must not keep the others from getting it; keep_linked logs that it broke.
                await asyncio.gather(*(link.send(text) for link in links.values()), return_exceptions=True)
            case "PING":
                await connection.send(message("PONG", received["data"]))
            case "PONG":
                log("pong", port, int((time.monotonic() - passed_at) * 1000))
            case kind:
                log("received", kind, json.dumps(received["data"], separators=(",", ":")))


async def main():
    server = await serve()
    ports = [int(address.rpartition(":")[2]) for address in json.loads(Path("known-peers.json").read_text())]
    async with server:
        await asyncio.gather(*(keep_linked(port) for port in ports if port != OWN_PORT), asyncio.Future())


asyncio.run(main())
