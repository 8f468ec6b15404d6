"""The hunt's client. A write puts a job, and a read peeks at all jobs."""

import itertools
import json
import socket
import sys
from typing import TextIO


def ask(server: TextIO, request: str) -> list[str]:
    server.write(request + "\r\n")
    server.flush()
    answer = server.readline()
    if not answer.endswith("\n"):
        raise ConnectionError("the server closed the connection")
    return answer.split()


def read_body(server: TextIO, header: list[str]) -> str:
    size = int(header[-1]) + len("\r\n")
    body = server.read(size)
    if len(body) < size:
        raise ConnectionError("the server closed the connection")
    return body.strip()


def read_jobs(server: TextIO) -> list[str]:
    """The protocol cannot list jobs, so this tries each id until it has as many jobs as the server counts."""
    statistics = read_body(server, ask(server, "stats-tube default")).split()
    count = int(statistics[statistics.index("current-jobs-ready:") + 1])
    answers = (ask(server, f"peek {job}") for job in itertools.count(1))
    return list(itertools.islice((read_body(server, answer) for answer in answers if answer[0] == "FOUND"), count))


def handle(request: dict[str, str]) -> dict[str, object]:
    try:
        with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as link, link.makefile("rw", newline="") as server:
            if request["kind"] == "read":
                return {"outcome": "acknowledged", "values": read_jobs(server)}
            status = ask(server, f"put 0 0 60 {len(request['value'])}\r\n{request['value']}")[0]
            return {"outcome": "acknowledged" if status == "INSERTED" else "unknown", "answer": status}
    except OSError as error:
        return {"outcome": "refused" if isinstance(error, ConnectionRefusedError) else "unknown", "answer": str(error)}


for line in sys.stdin:
    print(json.dumps(handle(json.loads(line))), flush=True)
