"""The control socket of a cluster, without the command line in between."""

from __future__ import annotations

import http.client
import json
import socket
from collections.abc import Callable
from pathlib import Path
from typing import ClassVar, NamedTuple


class Answer(NamedTuple):
    """A whole response, with the method and target of its request."""

    method: str
    target: str
    status: int
    media_type: str
    body: bytes


class CheckedResponse(http.client.HTTPResponse):
    """Passes a body that is read in one piece to `Control.check`."""

    method_and_target: tuple[str, str]

    def read(self, amt: int | None = None) -> bytes:
        body = super().read(amt)
        if amt is None:
            Control.check(Answer(*self.method_and_target, self.status, self.headers.get_content_type(), body))
        return body


class Control(http.client.HTTPConnection):
    """An HTTP connection to a cluster's control socket; stays open from request to request."""

    response_class = CheckedResponse
    #: The end-to-end suite sets this to `APIDescription.check`. Benchmarks and soak tests run without it.
    check: ClassVar[Callable[[Answer], None]] = lambda answer: None

    def __init__(self, directory: Path, timeout: float = 20) -> None:
        super().__init__("localhost", timeout=timeout)
        self.path = directory / ".supervisor/control.sock"

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        # A path that is too long for a socket is a link to a shorter one.
        self.sock.connect(str(self.path.resolve() if self.path.is_symlink() else self.path))

    def putrequest(self, method: str, url: str, **options: bool) -> None:
        super().putrequest(method, url, **options)
        self._method_and_target = method, url

    def getresponse(self) -> CheckedResponse:
        response = super().getresponse()
        response.method_and_target = self._method_and_target
        return response

    def ask(self, method: str, target: str, body: str | None = None) -> tuple[int, dict]:
        """The status of the answer, and its document."""
        self.request(method, target, body)
        answer = self.getresponse()
        return answer.status, json.loads(answer.read())

    def status(self) -> dict:
        """The document of `status --json`."""
        code, document = self.ask("GET", "/v1/status")
        assert code == 200, document
        return document

    def __enter__(self) -> Control:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
