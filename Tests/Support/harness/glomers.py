"""Runs `supervisor maelstrom test` on programs/maelstrom.py, and on small programs that a test writes."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from cluster import SUPERVISOR, SUPPORT

NODE = SUPPORT / "programs/maelstrom.py"
WORKLOADS = [
    "echo", "unique-ids", "broadcast", "g-set", "g-counter", "pn-counter", "lin-kv", "kafka", "txn-rw-register", "txn-list-append",
]

#: What `program` puts before a test's own lines. Those run for each message, with `message`, `body` and `reply`.
PRELUDE = """\
import json, os, sys, time
def send(to, body, source=None, **options):
    print(json.dumps({"src": source or me, "dest": to, "body": body}), **{"flush": True} | options)
def reply(**members):
    send(message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]} | members)
for line in sys.stdin:
    message = json.loads(line)
    body, me = message["body"], message["dest"]
"""
#: The first lines of a program that answers `init` as it should.
GREETED = 'if body["type"] in ("init", "topology"): reply(); continue\n'
#: The lines of a broadcast node whose copies share their values in a file.
ONE_SET = """\
if body["type"] == "broadcast": print(body["message"], file=open("../values", "a"), flush=True); reply()
if body["type"] == "read": reply(messages=[int(line) for line in open("../values")] if os.path.exists("../values") else [])"""


def program(folder: Path, lines: str) -> Path:
    path = folder / "node.py"
    path.write_text(f"#!{sys.executable} -S\n{PRELUDE}" + "".join(f"    {line}\n" for line in lines.splitlines()))
    path.chmod(0o755)
    return path


def command(workload: str, binary: Path | str, *options: object) -> list[str]:
    """A short test of three nodes. The later of two options counts."""
    usual = ["--node-count", 3, "--time-limit", 1, "--rate", 100, "--consistency-models", "read-committed"]
    return [str(SUPERVISOR), "maelstrom", "test", "-w", workload, "--bin", str(binary), *map(str, [*usual, *options])]


def environment(folder: Path) -> dict[str, str]:
    """Keeps the test's cluster within the folder, where a test can look for what is left of it."""
    (folder / "scratch").mkdir(exist_ok=True)
    return {name: value for name, value in os.environ.items() if name != "PYTHONUNBUFFERED"} | {"TMPDIR": str(folder / "scratch")}


def run(folder: Path, words: list[str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(words, cwd=folder, env=environment(folder), capture_output=True, text=True, timeout=120, check=False)


def report(folder: Path, workload: str, *options: object, bug: str = "") -> dict[str, Any]:
    """Returns the document of a test of programs/maelstrom.py, whose verdict has to agree with the exit code."""
    result = run(folder, command(workload, sys.executable, "--json", *options, "--", "-S", NODE, workload, bug))
    assert result.stdout, result.stderr
    document: dict[str, Any] = json.loads(result.stdout)
    assert result.returncode == {True: 0, False: 1, None: 7}[document["valid"]], result.stderr
    return document
