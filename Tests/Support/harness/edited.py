"""A project whose files a test edits, with a program that tells what it was started with."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import Cluster
from eventually import eventually

PROGRAM = """\
import json, os, socket, sys
from words import WORD
seen = {"version": VERSION, "word": WORD, "pid": os.getpid(), "arguments": sys.argv[1:], "python": sys.prefix}
seen |= {name: os.environ.get(name) for name in ("LEVEL", "COLOUR", "PORT")}
seen["conf"] = open("server.conf").read() if os.path.exists("server.conf") else None
with open("seen.new", "w") as file:
    json.dump(seen, file)
os.rename("seen.new", "seen.json")
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
print("version", VERSION, flush=True)
while True:
    server.accept()[0].close()
"""


def program(version: object) -> str:
    return PROGRAM.replace("VERSION", repr(version))


def shell() -> dict[str, str]:
    """The variables of a user's shell. pytest changes its own between a fixture and the test, which an update would report."""
    return {name: value for name, value in os.environ.items() if name != "PYTEST_CURRENT_TEST"}


class Project:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.settings = {
            "base_port": cluster.base_port,
            "worker": {"command": ["python3", "../server.py"], "env": {"LEVEL": "info"}},
            "mesh": {"links": "none"},
        }
        self.configure()
        self.write("server.py", program(1))
        self.write("words.py", "WORD = 'one'\n")
        self.write("templates/node/server.conf", "one")
        self.write("templates/node/.env", "COLOUR=red\n")

    def path(self, name: str) -> Path:
        return self.cluster.directory / name

    def write(self, name: str, text: str, mode: int = 0o644) -> None:
        self.path(name).parent.mkdir(parents=True, exist_ok=True)
        self.path(name).write_text(text)
        self.path(name).chmod(mode)

    def configure(self, **settings: object) -> None:
        self.settings |= settings
        self.write("cluster.yaml", json.dumps(self.settings))

    def worker(self, **settings: object) -> None:
        self.configure(worker=self.settings["worker"] | settings)

    def say(self, *words: object, code: int = 0, **variables: str) -> str:
        """Runs a verb with further variables, and returns what it says."""
        command = self.cluster.command(*words)
        result = subprocess.run(command, env=shell() | variables, capture_output=True, text=True, timeout=60)
        assert result.returncode == code, result.stderr + self.cluster.logs()
        return result.stderr

    def git(self, *words: str) -> None:
        identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"]
        subprocess.run(["git", *identity, *words], cwd=self.cluster.directory, check=True, capture_output=True)

    def seen(self, member: str) -> list:
        """What the present process of each node has found at its start."""
        nodes = self.cluster.status()["nodes"]
        reports = [json.loads((Path(node["directory"]) / "seen.json").read_text()) for node in nodes]
        return [report[member] for report in reports]

    def out_of_date(self) -> list[list[str]]:
        return [node["out_of_date"] for node in self.cluster.status()["nodes"]]

    def kill_daemon(self) -> None:
        os.kill(self.cluster.status()["supervisor"]["pid"], signal.SIGKILL)

    @contextmanager
    def watching(self) -> Iterator[Output]:
        output = Output(self.cluster.directory.parent / "watch.txt")
        with output.file.open("wb") as file:
            process = subprocess.Popen(self.cluster.command("up", "--watch"), env=shell(), stdout=file, stderr=subprocess.STDOUT)
        try:
            yield output
            process.send_signal(signal.SIGINT)
            assert process.wait(timeout=20) == 0, output.text
        finally:
            process.kill()
            process.wait()


class Output:
    def __init__(self, file: Path) -> None:
        self.file = file

    @property
    def text(self) -> str:
        return self.file.read_text(errors="replace")

    def expect(self, text: str, times: int = 1) -> None:
        def is_there() -> bool:
            assert self.text.count(text) >= times, self.text
            return True

        eventually(is_there, f"{times} times: {text}", 40)
