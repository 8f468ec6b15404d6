"""Prints the transactions of a node as they arrive. A new run continues where the last one has stopped."""

import json
import sys
import time
from http.client import HTTPException
from pathlib import Path
from urllib.error import HTTPError, URLError
from urllib.request import urlopen

node = sys.argv[1] if len(sys.argv) > 1 else "http://localhost:4001"
saved, draft = Path("cursor.txt"), Path("cursor.new")
while True:
    cursor = saved.read_text().strip() if saved.exists() else ""
    try:
        with urlopen(f"{node}/feed?follow=true&since={cursor}") as feed:
            for line in feed:
                entry = json.loads(line)
                print(json.dumps(entry["data"]), flush=True)
                draft.write_text(entry["cursor"])
                draft.replace(saved)  # A crash leaves the old cursor or the new one, but never half of one.
    except (URLError, ConnectionResetError, HTTPException) as error:
        if isinstance(error, HTTPError) and error.code < 500:
            sys.exit(error.read().decode())
        print(f"{error}; trying again", file=sys.stderr)
    time.sleep(1)
