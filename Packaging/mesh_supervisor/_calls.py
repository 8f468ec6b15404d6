"""Lets the supervisor translate the addresses that this process and its children dial, as `run` does for its command.

The kernel suspends their socket calls (seccomp_unotify(2)). A filter cannot be removed, so one serves all clusters, and
the calls pass unchanged while there is none. TestCalls.swift answers them.
"""

from __future__ import annotations

import errno
import os
import sys
from pathlib import Path
from signal import SIG_IGN, valid_signals
from socket import AF_UNIX, SCM_RIGHTS, SOCK_SEQPACKET, SOL_SOCKET, socket
from struct import pack, unpack_from
from threading import Lock

from ._run import Run, SupervisorError

_VARIABLE = "SUPERVISOR_INTERCEPTOR"
_SECCOMP_CALLS = {"x86_64": 317, "aarch64": 277}
_SET_MODE_FILTER = 1
#: TSYNC, SPEC_ALLOW, NEW_LISTENER and TSYNC_ESRCH. The first and the last include the threads that run already.
_FLAGS = 1 | 4 | 8 | 16
#: What keeps signals from disturbing a suspended call, the best first, as in filter.c.
_SIGNAL_FLAGS = (32 | 64, 32, 0)
_PR_SET_NO_NEW_PRIVS = 38
_PR_SET_PTRACER = 0x59616D61
_FIRST_WATCHED_DESCRIPTOR = 896
#: The supervisor fills the abstract names of its sockets up with zeros.
_NAME_BYTES = 108
#: Room for a `struct sigaction`, which begins with the handler.
_SIGACTION_BYTES = 256

#: The name of the process that answers this one's calls. Under `supervisor run`, that command does.
_interceptor = os.environ.get(_VARIABLE)
#: Why that process cannot translate the calls of this one's children; None if it can.
_obstacle_of_children: str | None = None
_lock = Lock()


def variables() -> dict[str, str]:
    """Returns the variables that a `supervisor` below the filter needs."""
    return {_VARIABLE: _interceptor} if _interceptor else {}


def lead_to_copy(run: Run, is_required: bool) -> None:
    """Raises SupervisorError if that is not possible, and is required or a test could reach the user's running cluster."""
    global _interceptor, _obstacle_of_children
    with _lock:
        try:
            offered = run.ask("intercept", at=_interceptor)
            if not _interceptor:
                _install_filter(bytes(offered["filter"]), offered["socket"])
                _interceptor, _obstacle_of_children = offered["at"], _restriction_of_tracing()
            obstacle = _obstacle_of_children
        except (ImportError, OSError, SupervisorError) as error:
            obstacle = f"cannot intercept the calls of Python: {error}"
            if is_required:
                raise SupervisorError(f"faults cannot reach the client: {obstacle}") from None
    if obstacle and (refusal := run.ask("refusal", because=obstacle)["text"]):
        raise SupervisorError(refusal)


def _restriction_of_tracing() -> str | None:
    scope = Path("/proc/sys/kernel/yama/ptrace_scope")
    if os.geteuid() == 0 or not scope.exists() or scope.read_text().strip() == "0":
        return None
    return "kernel.yama.ptrace_scope hides the programs that a test starts, unless you type: supervisor run -- pytest"


def _install_filter(instructions: bytes, name: str) -> None:
    # Some builds of Python lack this module, and pytest imports ours in each of its runs.
    import ctypes

    number = _SECCOMP_CALLS.get(os.uname().machine)
    if number is None or sys.maxsize < 1 << 32:
        raise OSError(errno.ENOSYS, "it is not a program for x86_64 or aarch64")
    libc = ctypes.CDLL(None, use_errno=True)
    code = ctypes.create_string_buffer(instructions)
    program = ctypes.create_string_buffer(pack("HP", len(instructions) // 8, ctypes.addressof(code)))

    def call(function: str, *arguments: int) -> int:
        return int(getattr(libc, function)(*map(ctypes.c_long, arguments)))

    def install() -> int:
        for flags in _SIGNAL_FLAGS:
            listener = call("syscall", number, _SET_MODE_FILTER, _FLAGS | flags, ctypes.addressof(program))
            if listener >= 0 or ctypes.get_errno() != errno.EINVAL:
                break
        return listener

    with socket(AF_UNIX, SOCK_SEQPACKET) as connection:
        connection.settimeout(None)
        connection.connect(f"\0{name}".ljust(_NAME_BYTES, "\0"))
        # The filter would suspend the very call that hands it over.
        if connection.fileno() >= _FIRST_WATCHED_DESCRIPTOR:
            raise OSError(errno.EMFILE, "it has too many open files")
        # The process that answers is no ancestor, so Yama asks for this. Without Yama, the call fails and is not needed.
        call("prctl", _PR_SET_PTRACER, -1, 0, 0, 0)
        listener = install()
        if listener < 0 and ctypes.get_errno() == errno.EACCES and call("prctl", _PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0:
            listener = install()
        if listener < 0:
            raise OSError(ctypes.get_errno(), f"seccomp: {os.strerror(ctypes.get_errno())}")
        try:
            connection.sendmsg([b"\0"], [(SOL_SOCKET, SCM_RIGHTS, pack("i", listener))])
        finally:
            os.close(listener)
    # The supervisor has to see the signal handlers that exist already, so each is installed again.
    action = ctypes.create_string_buffer(_SIGACTION_BYTES)
    for signal in valid_signals():
        if call("sigaction", signal, 0, ctypes.addressof(action)) == 0 and unpack_from("P", action)[0] > SIG_IGN:
            call("sigaction", signal, ctypes.addressof(action), 0)
