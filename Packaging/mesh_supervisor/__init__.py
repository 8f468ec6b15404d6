"""A temporary cluster for tests. `supervisor run` owns it, and each method runs a verb. plugin.py has pytest's fixture."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar, TypeVar

__all__ = ["Cluster", "Node", "SupervisorError"]

_Result = TypeVar("_Result")
# This command of `run` ends with its input, which the kernel closes even if Python is killed.
_HOLD = ["/bin/sh", "-c", 'printf "%s\\n" "$SUPERVISOR_CLUSTER" "$SUPERVISOR_SOCKET"; read -r _; exit 0']


class SupervisorError(Exception):
    """A verb has failed. The message is what it printed."""


@dataclass(frozen=True)
class Node:
    """Where a node is. A restart changes none of this."""

    number: int
    name: str
    host: str
    port: int
    ports: dict[str, int]
    directory: Path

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
    """A formed copy of the cluster in `directory`, until `close` or the end of a `with`. `options` go to `supervisor run`."""

    #: The clusters of this process that have not been closed.
    running: ClassVar[list[Cluster]] = []

    def __init__(self, nodes: int | None = None, directory: str | Path = ".", options: Iterable[str] = ()) -> None:
        self.project = Path(directory).resolve(strict=True)
        self._executable = _find_executable()
        self._errors = tempfile.TemporaryFile()
        # In a session of its own, the cluster survives Ctrl-C until the fixtures that use it have been torn down.
        self._process = subprocess.Popen(
            [self._executable, "run", *options, *([] if nodes is None else [str(nodes)]), "--", *_HOLD],
            cwd=self.project,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._errors,
            start_new_session=True,
        )
        self.running.append(self)
        try:
            assert self._process.stdout
            with self._process.stdout as output:
                copy, socket = (os.fsdecode(output.readline()).rstrip("\n") for _ in range(2))
        except BaseException:
            self._process.terminate()
            self._finish()
            raise
        if not socket:
            raise SupervisorError(self._finish())
        self.directory = Path(copy)
        self.socket = Path(socket)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stops the nodes and deletes the copy."""
        if self not in self.running:
            return
        errors = self._finish()
        if self._process.returncode != 0:
            raise SupervisorError(errors or f"supervisor run exited with {self._process.returncode}")
        sys.stderr.write(errors)

    def _release(self) -> None:
        self.running.remove(self)
        assert self._process.stdin
        self._process.stdin.close()

    def _finish(self) -> str:
        """Waits until `run` has cleaned up, and returns its standard error."""
        self._release()
        self._process.wait()
        with self._errors as errors:
            errors.seek(0)
            return errors.read().decode(errors="replace")

    def command(self, *words: object) -> str:
        """Runs any verb and returns its output, as in `command("link", 1, 2, "--delay", "50ms")`."""
        command = [self._executable, "-C", str(self.directory), *map(str, words)]
        result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", errors="replace")
        if result.returncode != 0:
            raise SupervisorError(f"`{' '.join(command[3:])}` exited with {result.returncode}\n{result.stderr.rstrip()}")
        sys.stderr.write(result.stderr)
        return result.stdout

    def status(self) -> dict[str, Any]:
        """Returns the document of `supervisor status --json`."""
        return dict(json.loads(self.command("status", "--json")))

    @property
    def nodes(self) -> list[Node]:
        return [
            Node(node["number"], node["name"], node["host"], node["port"], node["ports"], Path(node["directory"]))
            for node in self.status()["nodes"]
        ]

    def node(self, number: int) -> Node:
        nodes = {node.number: node for node in self.nodes}
        if number not in nodes:
            raise LookupError(f"there is no node {number!r}; the nodes have the numbers {list(nodes)}")
        return nodes[number]

    def partition(self, *groups: Iterable[int]) -> None:
        """Cuts the links between the groups; a single group is cut off from all other nodes."""
        self.command("partition", *(",".join(map(str, group)) for group in groups))

    def heal(self) -> None:
        self.command("heal")

    def kill(self, *nodes: int) -> None:
        """Crashes the nodes. cluster.yaml decides whether they are restarted."""
        self.command("kill", *nodes)

    def stop(self, *nodes: int) -> None:
        self.command("stop", *nodes)

    def start(self, *nodes: int) -> None:
        self.command("start", *nodes)

    def pause(self, *nodes: int) -> None:
        self.command("pause", *nodes)

    def resume(self, *nodes: int) -> None:
        self.command("resume", *nodes)

    def wait(self) -> None:
        """Waits until all nodes that should run are ready and linked."""
        self.command("wait")

    @staticmethod
    def eventually(condition: Callable[[], _Result], timeout: float = 10) -> _Result:
        """Returns the first true result of `condition`. Retries after an exception too, for `timeout` seconds."""
        __tracebackhide__ = True
        deadline = time.monotonic() + timeout
        # The error of pytest.fail and pytest.raises is no Exception.
        failed: type[BaseException] = sys.modules["pytest"].fail.Exception if "pytest" in sys.modules else Exception
        while True:
            cause = None
            try:
                if result := condition():
                    return result
                last = f"returned {result!r}"
            except (Exception, failed) as error:
                cause = error
                last = f"raised {error!r}"
            if time.monotonic() >= deadline:
                raise AssertionError(f"the condition did not hold within {timeout:g} s; its last call {last}") from cause
            time.sleep(0.05)


def _find_executable() -> str:
    """Prefers the wheel's executable, which is not in PATH unless its environment has been activated."""
    folders = [sysconfig.get_path("scripts"), *os.get_exec_path(), sysconfig.get_path("scripts", "posix_user")]
    if found := shutil.which("supervisor", path=os.pathsep.join(folders)):
        return os.path.abspath(found)
    raise SupervisorError("cannot find the executable `supervisor`; add its folder to PATH")


def _release_in_child() -> None:
    """Closes the inputs of `run` in a forked process, which would otherwise keep the clusters alive."""
    for cluster in list(Cluster.running):
        cluster._release()
        cluster._errors.close()


os.register_at_fork(after_in_child=_release_in_child)
