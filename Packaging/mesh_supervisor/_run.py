"""The process that holds a cluster. Run+Fixture.swift describes its requests."""

from __future__ import annotations

import os
import sysconfig
from json import dumps, loads
from os import pread
from pathlib import Path
from shutil import which
from subprocess import PIPE, Popen
from tempfile import TemporaryFile
from typing import Any

_MAX_NOTE_BYTES = 1 << 20


class SupervisorError(Exception):
    """A verb has failed. The message is what it printed."""


class Run:
    def __init__(self, words: list[str], project: Path, variables: dict[str, str]) -> None:
        self.executable = _find_executable()
        self._notes = TemporaryFile()
        self._notes_read = 0
        # In a session of its own, the cluster survives Ctrl-C until the fixtures that use it have been torn down.
        self._process = Popen(
            [self.executable, "run", f"--fixture={os.getpid()}", *words],
            cwd=project,
            env={**os.environ, **variables, "PWD": str(project)},
            stdin=PIPE,
            stdout=PIPE,
            stderr=self._notes,
            bufsize=0,
            start_new_session=True,
        )
        assert self._process.stdin and self._process.stdout
        self._requests, self._answers = self._process.stdin, self._process.stdout
        # A time limit can interrupt a test between a request and its answer.
        self._unanswered = 1

    def ask(self, kind: str, **members: object) -> dict[str, Any]:
        self._unanswered += 1
        try:
            self._requests.write(dumps({"ask": kind, **members}).encode() + b"\n")
        except BrokenPipeError:
            raise self._exit_error() from None
        return self.answer()

    def answer(self) -> dict[str, Any]:
        """Returns the answer to the latest request."""
        while True:
            if not (line := self._answers.readline()):
                raise self._exit_error()
            self._unanswered -= 1
            if self._unanswered == 0:
                break
        answer: dict[str, Any] = loads(line)
        if "error" in answer:
            raise SupervisorError(answer["error"])
        return answer

    def _exit_error(self) -> SupervisorError:
        code = self._process.wait()
        return SupervisorError(self.take_notes() or f"supervisor run exited with {code}")

    def take_notes(self) -> str:
        """Returns what `run` has written to its standard error since the last call."""
        notes = pread(self._notes.fileno(), _MAX_NOTE_BYTES, self._notes_read)
        self._notes_read += len(notes)
        return notes.decode(errors="replace").rstrip()

    def end(self) -> str:
        """Waits until `run` has cleaned up, and returns its last notes."""
        self._requests.close()
        try:
            if self._process.wait() != 0 and self._unanswered == 0:
                raise self._exit_error()
            return self.take_notes()
        finally:
            self.release()

    def abandon(self) -> None:
        """Ends a cluster that may still be starting."""
        self._process.terminate()
        self.release()
        self._process.wait()

    def release(self) -> None:
        for file in (self._requests, self._answers, self._notes):
            file.close()


def _find_executable() -> str:
    """Prefers the wheel's executable, which is not in PATH unless its environment has been activated."""
    folders = [sysconfig.get_path("scripts"), *os.get_exec_path(), sysconfig.get_path("scripts", "posix_user")]
    if found := which("supervisor", path=os.pathsep.join(folders)):
        return os.path.abspath(found)
    raise SupervisorError("cannot find the executable `supervisor`; add its folder to PATH")
