"""Runs a command in which one system call fails, as under a container's seccomp profile or on an old kernel.

python3 refuse.py CALL[=ERROR] COMMAND…; the default error is EPERM. `pwrite_far` is pwrite at an offset beyond 4 GiB,
such as an address in /proc/PID/mem.
"""

import ctypes
import errno
import os
import platform
import struct
import sys

NUMBERS = {"pidfd_open": 434, "close_range": 436, "pidfd_getfd": 438, "landlock_create_ruleset": 444} | {
    "x86_64": {"seccomp": 317, "unshare": 272, "fallocate": 285, "inotify_init1": 294, "inotify_add_watch": 254},
    "aarch64": {"seccomp": 277, "unshare": 97, "fallocate": 47, "inotify_init1": 26, "inotify_add_watch": 27},
}[platform.machine()]
NUMBERS |= {"x86_64": {"ptrace": 101, "pwrite_far": 18}, "aarch64": {"ptrace": 117, "pwrite_far": 68}}[platform.machine()]
#: Loads the upper half of the fourth argument, and skips the next instruction if that is 0.
IF_FAR = [(0x20, 0, 0, 44), (0x15, 1, 0, 0)]
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2


class Program(ctypes.Structure):
    """struct sock_fprog"""

    _fields_ = [("length", ctypes.c_ushort), ("instructions", ctypes.c_char_p)]


def refuse(number: int, code: int, condition: list[tuple[int, ...]]) -> None:
    """Installs a filter with prctl, because seccomp(2) itself may be what comes to be refused."""
    instructions = b"".join(
        struct.pack("=HBBI", *instruction)
        for instruction in [
            (0x20, 0, 0, 0),  # load the number of the system call
            (0x15, 0, len(condition) + 1, number),  # skip to the last instruction unless it is this one
            *condition,
            (0x06, 0, 0, 0x00050000 | code),  # SECCOMP_RET_ERRNO
            (0x06, 0, 0, 0x7FFF0000),  # SECCOMP_RET_ALLOW
        ]
    )
    program = Program(len(instructions) // 8, instructions)
    libc = ctypes.CDLL(None, use_errno=True)
    for option, *values in [
        (PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0),
        (PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.byref(program), 0, 0),
    ]:
        if libc.prctl(option, *values) != 0:
            raise OSError(ctypes.get_errno(), f"prctl {option}: {os.strerror(ctypes.get_errno())}")


call, _, error = sys.argv[1].partition("=")
refuse(NUMBERS[call], getattr(errno, error or "EPERM"), IF_FAR if call == "pwrite_far" else [])
os.execvp(sys.argv[2], sys.argv[2:])
