"""A temporary cluster for tests. `supervisor run` owns it, and each method runs a verb.

    plugin.py       pytest's fixture, and its reports
    _run.py         the process of `supervisor run --fixture`
    _calls.py       leads this process from the addresses that nodes announce to their copy
    _waiting.py     `eventually`

A test may replace `subprocess.run`, `time.sleep` and their like, so these modules import what they need by its name.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from json import loads
from pathlib import Path
from shlex import split
from subprocess import DEVNULL, PIPE, Popen
from typing import Any, ClassVar

from . import _calls, _waiting
from ._run import Run, SupervisorError

__all__ = ["Cluster", "Node", "SupervisorError"]

_NODES_VARIABLE = "SUPERVISOR_NODES"


@dataclass(frozen=True)
class Node:
    """Where a node is. A restart changes none of this."""

    number: int
    name: str
    host: str
    port: int
    ports: dict[str, int]
    directory: Path
    role: str | None = None
    job: bool = False

    @property
    def address(self) -> str:
        """`host:port`."""
        return f"{self.host}:{self.port}"

    def address_of(self, port: str) -> str:
        """Returns `host:port` for a name in `worker.ports`."""
        if port not in self.ports:
            raise LookupError(f"{self.name} has no port {port!r}; worker.ports in cluster.yaml names {list(self.ports)}")
        return f"{self.host}:{self.ports[port]}"


class Cluster:
    """A formed copy of the cluster in `directory`, until `close` or the end of a `with`. `options` go to `supervisor run`.

    Meanwhile this process has the variables of `run`, so verbs that it starts act on the newest copy.
    """

    #: The clusters of this process that have not been closed.
    running: ClassVar[list[Cluster]] = []
    #: Gets each warning, crash and place of logs. pytest's plugin replaces it.
    tell: ClassVar[Callable[[str], object]] = lambda text: print(text, file=sys.stderr)
    #: The variables of `run` that this process had before its first cluster.
    _own_variables: ClassVar[dict[str, str]] = {}

    eventually = staticmethod(_waiting.eventually)
    eventually_async = staticmethod(_waiting.eventually_async)

    def __init__(
        self,
        nodes: int | None = None,
        directory: str | Path = ".",
        options: Iterable[str] = (),
        fail_on_crash: bool = False,
        client_faults: bool = False,
    ) -> None:
        self.project = Path(directory).resolve(strict=True)
        options = split(options) if isinstance(options, str) else options
        words = [*options, *(["--fail-on-crash"] if fail_on_crash else []), *([] if nodes is None else [str(nodes)])]
        words += ["--client-faults"] if client_faults else []
        self._run = Run(words, self.project, _calls.variables())
        try:
            formed = self._run.answer()
            if formed["intercepts"]:
                _calls.lead_to_copy(self._run, is_required="--client-faults" in words)
        except BaseException:
            self._run.abandon()
            raise
        self._variables: dict[str, str] = formed["variables"]
        self.directory = Path(self._variables["SUPERVISOR_CLUSTER"])
        self.socket = Path(self._variables["SUPERVISOR_SOCKET"])
        if not self.running:
            Cluster._own_variables = _variables_of_run()
        self.running.append(self)
        self._export_variables()
        self._tell(self._run.take_notes())

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        self._close(has_failed=_waiting.is_failure(error))

    def close(self) -> None:
        """Stops the nodes and deletes the copy."""
        self._close(has_failed=False)

    def _close(self, has_failed: bool) -> None:
        if self not in self.running:
            return
        self.running.remove(self)
        self._export_variables()
        try:
            review = self._review("finish", has_failed)
        finally:
            self._tell(self._run.end())
        if review["fails"] and not has_failed:
            raise SupervisorError(review["text"])
        self._tell(review["text"])

    def _review(self, kind: str, has_failed: bool, test: str | None = None) -> dict[str, Any]:
        """Looks for crashes, and keeps the logs and the page after a crash or a failure."""
        current = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0].rpartition("::")[2]
        return self._run.ask(kind, failed=has_failed, name=test or current)

    @staticmethod
    def _tell(text: str) -> None:
        if text:
            Cluster.tell(text)

    @classmethod
    def _export_variables(cls) -> None:
        wanted = cls.running[-1]._variables if cls.running else cls._own_variables
        os.environ.update({**wanted, **_calls.variables()})
        for name in _variables_of_run().keys() - wanted.keys():
            del os.environ[name]

    def command(self, *words: object) -> str:
        """Runs any verb and returns its output, as in `command("link", 1, 2, "--delay", "50ms")`."""
        texts = [word.name if isinstance(word, Node) else str(word) for word in words]
        command = [self._run.executable, "-C", str(self.directory), *texts]
        environment = {**os.environ, **_calls.variables()}
        with Popen(command, env=environment, stdin=DEVNULL, stdout=PIPE, stderr=PIPE, encoding="utf-8", errors="replace") as verb:
            try:
                output, errors = verb.communicate()
            finally:
                verb.kill()
        if verb.returncode != 0:
            raise SupervisorError(f"`{' '.join(command[3:])}` exited with {verb.returncode}\n{errors.rstrip()}")
        for line in errors.splitlines():
            # pytest hides the output of a test that passes.
            if line.startswith("warning: "):
                self._tell(line)
            else:
                print(line, file=sys.stderr)
        return output

    def status(self) -> dict[str, Any]:
        """Returns the document of `supervisor status --json`."""
        return dict(loads(self.command("status", "--json")))

    @property
    def nodes(self) -> list[Node]:
        """The members of the mesh: all nodes but the jobs."""
        return [node for node in self._nodes_and_jobs() if not node.job]

    def _nodes_and_jobs(self) -> list[Node]:
        return [
            Node(
                node["number"],
                node["name"],
                node["host"],
                node["port"],
                node["ports"],
                Path(node["directory"]),
                node.get("role"),
                node.get("job", False),
            )
            for node in self.status()["nodes"]
        ]

    def node(self, number: int) -> Node:
        nodes = {node.number: node for node in self._nodes_and_jobs()}
        if number not in nodes:
            raise LookupError(f"there is no node {number!r}; the nodes have the numbers {list(nodes)}")
        return nodes[number]

    def partition(self, *groups: Iterable[int | str] | str) -> None:
        """Cuts the links between the groups or roles; a single group is cut off from all other nodes."""
        self.command("partition", *(group if isinstance(group, str) else ",".join(map(str, group)) for group in groups))

    def heal(self) -> None:
        self.command("heal")

    def kill(self, *nodes: int | str | Node) -> None:
        """Crashes the nodes. cluster.yaml decides whether they are restarted."""
        self.command("kill", *nodes)

    def stop(self, *nodes: int | str | Node) -> None:
        self.command("stop", *nodes)

    def start(self, *nodes: int | str | Node) -> None:
        self.command("start", *nodes)

    def pause(self, *nodes: int | str | Node) -> None:
        self.command("pause", *nodes)

    def resume(self, *nodes: int | str | Node) -> None:
        self.command("resume", *nodes)

    def wait(self) -> None:
        """Waits until all nodes that should run are ready and linked."""
        self.command("wait")


def _variables_of_run() -> dict[str, str]:
    names = ("SUPERVISOR_CLUSTER", "SUPERVISOR_SOCKET")
    return {name: value for name, value in os.environ.items() if name in names or name.startswith(_NODES_VARIABLE)}


def _release_in_child() -> None:
    """Closes the inputs of `run` in a forked process, which would otherwise keep the clusters alive."""
    while Cluster.running:
        Cluster.running.pop()._run.release()


os.register_at_fork(after_in_child=_release_in_child)
