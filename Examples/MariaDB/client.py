"""Runs the hunt's transactions on MariaDB. Each request and each answer is one line of JSON."""

import json
import sys
from typing import Any

import pymysql  # type: ignore[import-untyped]

NODE, LEVEL = sys.argv[1:]
APPEND = "insert into lists values (%s, %s) on duplicate key update items = concat(items, ' ', values(items))"


def run_step(cursor: Any, action: str, key: str, value: object) -> list[object]:
    if action == "append":
        cursor.execute(APPEND, (key, value))
        return [action, key, value]
    cursor.execute("select items from lists where name = %s", (key,))
    row = cursor.fetchone()
    return [action, key, row[0].split() if row else []]


for line in sys.stdin:
    committing = False
    try:
        # Closing the connection rolls back a transaction that has failed.
        with pymysql.connect(unix_socket=f"{NODE}/data/socket", database="test") as connection:
            connection.query(f"set transaction isolation level {LEVEL}")
            steps = [run_step(connection.cursor(), *step) for step in json.loads(line)["steps"]]
            committing = True
            connection.commit()
        answer = {"outcome": "acknowledged", "steps": steps}
    except pymysql.Error as error:
        answer = {"outcome": "unknown" if committing else "refused", "answer": str(error)}
    print(json.dumps(answer), flush=True)
