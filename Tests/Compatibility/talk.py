"""The WebSocket client behind `talk` of prelude.sh."""

import json
import sys

from websockets.sync.client import connect


def talk(port: str, last_type: str, *messages: str) -> None:
    with connect(f"ws://localhost:{port}", proxy=None) as node:
        for message in messages:
            node.send(message)
        while True:
            answer = node.recv(timeout=20)
            print(answer)
            if json.loads(answer)["type"] == last_type:
                return


if __name__ == "__main__":
    talk(*sys.argv[1:])
