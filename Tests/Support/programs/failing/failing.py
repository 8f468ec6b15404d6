"""Fails in the way that its argument names. A comment marks the line that the supervisor has to point to."""

import importlib
import json
import os
import socket
import sys

port = int(os.environ["PORT"])
match sys.argv[1]:
    case "module":
        importlib.import_module("ledger")  # module
    case "file":
        open("chain.json")  # file
    case "library":
        json.loads("")  # library
    case "cause":
        try:
            {}["ann"]  # cause
        except KeyError as error:
            raise RuntimeError("cannot pay") from error
    case "port":
        servers = [socket.create_server(("127.0.0.1", port)) for _ in range(2)]  # port
    case "recursion":
        def height():
            return height() + 1  # recursion
        height()
