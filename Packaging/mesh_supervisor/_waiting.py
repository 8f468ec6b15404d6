"""Waits for a condition, whatever a test has done to the clock, and never takes the promise of an answer for the answer."""

from __future__ import annotations

import inspect
import signal
import sys
import warnings
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from os import times
from time import sleep
from traceback import walk_tb
from typing import Any, TypeVar

_Result = TypeVar("_Result")
_PAUSE_SECONDS = 0.05
_USE_ASYNC = "write `await cluster.eventually_async(condition)`, and await each call in the condition"


def eventually(condition: Callable[[], _Result], timeout: float = 10) -> _Result:
    """Returns the first true result of `condition`. Retries after an exception too, for `timeout` seconds."""
    __tracebackhide__ = True
    attempts = _Attempts(timeout)
    while True:
        with attempts.next():
            attempts.result = condition()
        if attempts.has_succeeded():
            return attempts.result  # type: ignore[no-any-return]
        sleep(_PAUSE_SECONDS)


async def eventually_async(condition: Callable[[], Awaitable[_Result]], timeout: float = 10) -> _Result:
    """The same for a condition that has to be awaited, with asyncio."""
    __tracebackhide__ = True
    # pytest imports this module in each of its runs, and asyncio is slow to import.
    import asyncio

    attempts = _Attempts(timeout)
    while True:
        with attempts.next():
            attempts.result = condition()
            if inspect.isawaitable(attempts.result):
                attempts.result = await attempts.result
        if attempts.has_succeeded():
            return attempts.result  # type: ignore[no-any-return]
        # A frozen clock would keep asyncio's own timers from firing.
        await asyncio.get_running_loop().run_in_executor(None, sleep, _PAUSE_SECONDS)


def is_failure(error: BaseException | None) -> bool:
    """Returns whether an exception fails a test, as opposed to skipping it or ending the session."""
    pytest = sys.modules.get("pytest")
    if pytest is None:
        return isinstance(error, Exception)
    return isinstance(error, (Exception, pytest.fail.Exception)) and not isinstance(
        error, (pytest.xfail.Exception, pytest.exit.Exception)
    )


class _Attempts:
    def __init__(self, timeout: float) -> None:
        self._timeout = timeout
        # Tools that freeze the clock replace the functions of `time`, and leave this one alone.
        self._deadline = times().elapsed + timeout
        self._error: BaseException | None = None
        self._has_dropped_coroutine = False
        self.result: Any = None

    @contextmanager
    def next(self) -> Iterator[None]:
        """Surrounds one call of the condition."""
        __tracebackhide__ = True
        self.result = self._error = None
        alarm = getattr(signal.getsignal(signal.SIGALRM), "__code__", None)
        show = warnings.showwarning

        # In `all(has_arrived(node) for node in nodes)`, only this warning tells that no call has run.
        def notice(message: Warning | str, *place: Any) -> None:
            if str(message).endswith("was never awaited"):
                self._has_dropped_coroutine = True
            else:
                show(message, *place)

        with warnings.catch_warnings():
            warnings.filterwarnings("always", "coroutine .* was never awaited")
            warnings.showwarning = notice  # type: ignore[assignment]
            try:
                yield
            except BaseException as error:
                # A time limit, such as that of pytest-timeout, raises its exception only once.
                if not is_failure(error) or any(frame.f_code is alarm for frame, _ in walk_tb(error.__traceback__)):
                    raise
                self._error = error

    def has_succeeded(self) -> bool:
        """Raises AssertionError if the time is up, and TypeError if the result says nothing about the condition."""
        __tracebackhide__ = True
        result = None if self._error else self.result
        if inspect.iscoroutine(result):
            result.close()
        if inspect.isawaitable(result) or result and self._has_dropped_coroutine:
            raise TypeError(f"the condition has made a coroutine without awaiting it; {_USE_ASYNC}")
        if _is_always_true(result):
            raise TypeError(f"the condition returned {result!r}, which is always true; return its value instead")
        if result:
            return True
        self._has_dropped_coroutine = False
        if times().elapsed < self._deadline:
            return False
        last = f"raised {self._error!r}" if self._error else f"returned {result!r}"
        raise AssertionError(f"the condition did not hold within {self._timeout:g} s; its last call {last}") from self._error


def _is_always_true(result: object) -> bool:
    """Returns whether a result only stands for values that nobody has computed yet."""
    futures = sys.modules.get("concurrent.futures")
    if futures and isinstance(result, futures.Future) or isinstance(result, (map, filter, zip)):
        return True
    return inspect.isgenerator(result) or inspect.isasyncgen(result) or inspect.isroutine(result)
