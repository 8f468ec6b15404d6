"""A node of a gossip network: it links itself with every other node and passes each new transaction on.

Messages are JSON over WebSocket: {"type":"HANDSHAKE","data":[addresses]} and {"type":"TRANSACTION","data":{…}}.
"""

import asyncio
import json
import logging
import os
import sys
from pathlib import Path

import websockets
from websockets.version import version

if sys.version_info >= (3, 10) and int(version.split(".")[0]) < 10:
    sys.exit(f"this Python needs websockets 10 or newer, not {version}: pip install --upgrade websockets")

REDIAL_AFTER_SECONDS = 0.5

port = int(os.environ["PORT"])
# With `hosts: separate`, HOST is our address. Otherwise a shell may have put the name of the machine there.
host = os.environ["HOST"] if os.getenv("HOST", "").startswith("127.") else "localhost"
own_address = f"ws://{host}:{port}"
links = {}  # address → the connection that we dialled; None while there is none
callers = {}  # a connection that another node dialled → the address of that node
pool = {json.dumps(data, sort_keys=True): data for data in json.loads(Path("transactions.json").read_text())}
tasks = set()  # asyncio keeps only weak references to its tasks


def in_background(coroutine):
    task = asyncio.create_task(coroutine)
    tasks.add(task)
    task.add_done_callback(tasks.discard)


def dial(address):
    """Links us with the node at `address`, unless it is us or we dial it already."""
    if address != own_address and address not in links:
        links[address] = None
        in_background(keep_linked(address))


async def keep_linked(address):
    """Keeps a link to a node."""
    while True:
        try:
            link = await asyncio.wait_for(websockets.connect(address), timeout=2)
            print("linked with", address, flush=True)
            others = [other for other, open_link in links.items() if open_link]
            await send(link, "HANDSHAKE", [*others, own_address])
            links[address] = link
            await send_pool(link)
            await listen(link)
        except (OSError, asyncio.TimeoutError, websockets.WebSocketException) as error:
            print(f"no link with {address}: {error}", flush=True)
        links[address] = None
        await asyncio.sleep(REDIAL_AFTER_SECONDS)


async def send(link, kind, data):
    try:
        await link.send(json.dumps({"type": kind, "data": data}))
    except websockets.ConnectionClosed:
        pass  # keep_linked dials again


async def send_pool(link):
    for data in list(pool.values()):  # the other may have missed some
        await send(link, "TRANSACTION", data)


def ways_back():
    """The connections from nodes that we cannot dial, such as those behind a NAT."""
    return [link for link, address in callers.items() if not links.get(address)]


async def accept(connection, _path=None):  # older versions of websockets pass a path
    try:
        await listen(connection)
    finally:
        callers.pop(connection, None)


async def listen(connection):
    """Reads what the node or client at the other end sends."""
    async for text in connection:
        try:
            message = json.loads(text)
            if message["type"] == "HANDSHAKE":
                for address in message["data"]:
                    dial(address)
                if connection not in (*callers, *links.values()):
                    callers[connection] = message["data"][-1]
                    if connection in ways_back():
                        in_background(send_pool(connection))
            elif message["type"] == "TRANSACTION":
                store(message["data"])
        except (ValueError, LookupError, TypeError) as error:
            print(f"ignored {text}: {error}", flush=True)


def store(data):
    """Saves a transaction and passes it on, unless we have it already."""
    key = json.dumps(data, sort_keys=True)
    if key in pool:
        return
    pool[key] = data
    # Renaming replaces the file in one step, so that nobody reads half of it.
    Path("transactions.new").write_text(json.dumps(list(pool.values())))
    Path("transactions.new").rename("transactions.json")
    for link in [*filter(None, links.values()), *ways_back()]:
        in_background(send(link, "TRANSACTION", data))  # a slow link must not hold up the others


async def main():
    async with websockets.serve(accept, "localhost", port):
        for address in json.loads(Path("known-peers.json").read_text()):
            dial(address)
        await asyncio.Future()  # for ever


# The supervisor connects to see whether we accept connections; no need to log that.
logging.getLogger("websockets.server").setLevel(logging.CRITICAL)
asyncio.run(main())
