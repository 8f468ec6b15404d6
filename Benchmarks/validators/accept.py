"""A validator that accepts every transaction, written in the plainest way."""

import json
import sys

for line in sys.stdin:
    print(json.dumps({"id": json.loads(line)["id"], "accept": True}), flush=True)
