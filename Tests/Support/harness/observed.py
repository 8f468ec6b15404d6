"""Clusters of the programs in ../programs/, which log what happens on their links; the README.md there explains how."""

from __future__ import annotations

import json
import shlex
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from cluster import SUPPORT, Cluster
from eventually import eventually
from peers import dial

SOURCES = SUPPORT / "programs"
NODE, PYTHON = ["node", str(SOURCES / "node.js")], [sys.executable, str(SOURCES / "node.py")]

#: What compiles the programs that need it, by language.
COMPILERS = {
    "go": ["env", "CGO_ENABLED=0", "go", "build", "-o", "program-go", str(SOURCES / "node.go")],
    "c": ["gcc", "-Wall", "-Werror", "-D_GNU_SOURCE", "-pthread", "-static", str(SOURCES / "node.c"), "-o", "program-c"],
    "java": ["javac", "-d", ".", str(SOURCES / "Node.java")],
}


@dataclass(frozen=True)
class Program:
    """A program and how to start it; `{built}` stands for the folder of compiled ones."""

    command: list[str]
    #: A key of COMPILERS, or the interpreter.
    language: str
    speaks_websocket: bool = False


def _spawned_by_node(command: list[str]) -> list[str]:
    """Starts a command as `npm start` does: Node starts a shell, and the shell starts the command."""
    script = f"{shlex.join(command)}; exit $?"
    return ["node", "-e", f"require('child_process').spawn('sh', ['-c', {json.dumps(script)}], {{stdio: 'inherit'}})"]


PROGRAMS = {
    "node": Program(NODE, "node", speaks_websocket=True),
    "node below npm and a shell": Program(_spawned_by_node(NODE), "node", speaks_websocket=True),
    "python websockets": Program([*PYTHON, "websocket"], "python3", speaks_websocket=True),
    "python asyncio": Program([*PYTHON, "lines"], "python3"),
    "go": Program(["{built}/program-go"], "go"),
    "c": Program(["{built}/program-c", "127.0.0.1"], "c"),
    "c with IPv6, non-blocking": Program(["{built}/program-c", "::1", "nonblocking"], "c"),
    "c with mapped addresses": Program(["{built}/program-c", "::ffff:127.0.0.1"], "c"),
    "java": Program(["java", "-Xshare:auto", "-XX:TieredStopAtLevel=1", "-cp", "{built}", "Node"], "java"),
}


def compiled(program: Program, built: Path) -> list[str]:
    """The command of a program, compiled into `built` if it is not there yet; skips the test without a compiler."""
    compiler = COMPILERS.get(program.language, [program.language])
    tool = next(word for word in compiler if word != "env" and "=" not in word)
    if shutil.which(tool) is None:
        pytest.skip(f"{tool} is not installed")
    mark = built / f"{program.language}.done"
    if program.language in COMPILERS and not mark.exists():
        subprocess.run(compiler, cwd=built, check=True, timeout=100)
        mark.touch()
    return [word.replace("{built}", str(built)) for word in program.command]


class Observed:
    """A cluster in which every node runs the same program and dials all others."""

    def __init__(self, cluster: Cluster, program: Program, command: list[str], count: int) -> None:
        self.cluster = cluster
        self.program = program
        self.numbers = range(1, count + 1)
        template = cluster.directory / "templates/node"
        template.mkdir(parents=True)
        (template / ".env.template").write_text("PORT={{port}}\nNAME={{name}}\n")
        (template / "known-peers.json.template").write_text("{{known_peers}}\n")
        with (cluster.directory / "cluster.yaml").open("a") as config:
            # JSON is YAML.
            config.write(f"\nworker: {json.dumps({'command': command})}\nmesh: {{known_peers: {list(self.numbers)}}}\n")

    def start(self) -> None:
        """Starts all nodes, and waits until each has a link to every other and everybody has been greeted."""
        self.cluster.do("up", len(self.numbers))
        pairs = [(one, other) for one in self.numbers for other in self.numbers if one != other]
        for one, other in pairs:
            self.wait_for(one, f"linked {self.cluster.port(other)}")
            self.wait_for(one, f'received HELLO "node-{other}"')

    def log(self, number: int, after: int = 0) -> list[str]:
        """The complete lines that a node has logged, without the first `after` ones."""
        text, _, _ = (self.cluster.folder(number) / "node.log").read_text().rpartition("\n")
        return text.splitlines()[after:]

    def marks(self) -> dict[int, int]:
        """How many lines each node has logged, to look only at later ones."""
        return {number: len(self.log(number)) for number in self.numbers}

    def wait_for(self, number: int, line: str, after: int = 0, within: float = 30) -> None:
        """Waits until a node has logged `line`."""

        def has_logged() -> bool:
            log = self.log(number, after)
            assert line in log, f"node-{number} has logged {log[-20:]}"
            return True

        eventually(has_logged, f'node-{number} logs "{line}"', within)

    def pass_on(self, number: int, message: dict) -> None:
        """Has a node send a message on every connection that it has dialled."""
        text = json.dumps({"type": "PASS", "data": message}, separators=(",", ":"))
        if self.program.speaks_websocket:
            with dial(self.cluster.address(number)) as connection:
                connection.send(text)
        else:
            with socket.create_connection(("localhost", self.cluster.port(number)), timeout=10) as connection:
                connection.sendall(text.encode() + b"\n")

    def received(self, number: int, kind: str, after: int = 0) -> list:
        """The data of the messages of a type that a node has logged."""
        start = f"received {kind} "
        return [json.loads(line.removeprefix(start)) for line in self.log(number, after) if line.startswith(start)]

    def round_trip(self, number: int, other: int, data: object = 0) -> int:
        """The milliseconds that a PING over the connection that `number` has dialled takes until its answer is back."""
        after, start = len(self.log(number)), f"pong {self.cluster.port(other)} "
        self.pass_on(number, {"type": "PING", "data": data})
        [line, *_] = eventually(
            lambda: [line for line in self.log(number, after) if line.startswith(start)], f"node-{other} answers"
        )
        return int(line.removeprefix(start))

    def messages(self, *options: object) -> list[dict]:
        """What `supervisor messages --json` prints."""
        return [json.loads(line) for line in self.cluster.do("messages", "-n", "all", "--json", *options).splitlines()]


@contextmanager
def observed(name: str, cluster: Cluster, built: Path, count: int = 3) -> Iterator[Observed]:
    """Runs a program of PROGRAMS in a new cluster, and ends the cluster in any case.

    `built` is the folder of compiled programs.
    """
    program = PROGRAMS[name]
    command = compiled(program, built)
    try:
        mesh = Observed(cluster, program, command, count)
        mesh.start()
        yield mesh
    finally:
        cluster.close()
