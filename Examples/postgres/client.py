"""Runs the hunt's transactions on PostgreSQL. Each request and each answer is one line of JSON."""

import json
import sys
from typing import Any

import psycopg2  # type: ignore[import-untyped]

NODE, HOST, PORT, LEVEL = sys.argv[1:]
APPEND = "insert into lists values (%s, array[%s]) on conflict (key) do update set items = lists.items || excluded.items"


def run_step(cursor: Any, action: str, key: str, value: object) -> list[object]:
    if action == "append":
        cursor.execute(APPEND, (key, value))
        return [action, key, value]
    cursor.execute("select items from lists where key = %s", (key,))
    row = cursor.fetchone()
    return [action, key, row[0] if row else []]


connection: Any = None
for line in sys.stdin:
    committing = False
    try:
        if connection is None or connection.closed:
            connection = psycopg2.connect(host=HOST, port=PORT, user="postgres", passfile=f"{NODE}/pgpass")
            connection.set_session(isolation_level=LEVEL)
        with connection:  # commits at the end, or rolls back after an error
            steps = [run_step(connection.cursor(), *step) for step in json.loads(line)["steps"]]
            committing = True
        answer = {"outcome": "acknowledged", "steps": steps}
    except psycopg2.Error as error:
        # A failed commit may still have taken effect, unless the server reports a serialization failure.
        unknown = committing and error.pgcode != "40001"
        answer = {"outcome": "unknown" if unknown else "refused", "answer": str(error).partition("\n")[0]}
    print(json.dumps(answer), flush=True)
