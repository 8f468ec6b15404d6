"""A node that makes calls on files. A client sends a Python expression, and gets its value as JSON.

The calls go through ctypes, because `os` would retry after EINTR and refuse odd arguments.
"""

import ctypes
import errno
import fcntl
import itertools
import json
import mmap
import os
import signal
import socket
import struct
import tempfile
import zlib
from functools import partial
from os import O_APPEND, O_CREAT, O_DSYNC, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY
from pathlib import Path

AT_FDCWD, KEEP_SIZE, PUNCH_HOLE, ZERO_RANGE, MS_SYNC = -100, 1, 2, 16, 4
FICLONE, FICLONERANGE = 0x40049409, 0x4020940D
AIO_WRITE, AIO_SYNC, AIO_WRITE_VECTOR = 1, 2, 8
BAD_ADDRESS, CLOSED, FIRST_WATCHED = 8, 800, 896
SIZE = 8192
#: The calls that glibc lacks, or replaces with others.
NUMBERS = {
    "x86_64": {"open": 2, "io_setup": 206, "io_getevents": 208, "io_submit": 209, "openat2": 437},
    "aarch64": {"io_setup": 0, "io_submit": 2, "io_getevents": 4, "openat2": 437},
}[os.uname().machine]

libc = ctypes.CDLL(None, use_errno=True)
buffer = ctypes.create_string_buffer(b"x" * SIZE)
DATA = ctypes.addressof(buffer)
context = ctypes.c_long()
names = map(str, itertools.count())
home = os.getcwd()
targets = {}


def call(name, *arguments):
    """Returns the result of a call, or the name of its error."""
    function = partial(libc.syscall, NUMBERS[name]) if name in NUMBERS else getattr(libc, name)
    result = function(*(ctypes.c_long(each) if isinstance(each, int) else each for each in arguments))
    return result if result >= 0 else errno.errorcode[ctypes.get_errno()]


def words(*values):
    return (ctypes.c_long * len(values))(*values)


def new(flags=O_RDWR, holding=0, then=lambda file: None):
    path = Path(next(names))
    path.write_bytes(b"o" * holding)
    file = os.open(path, flags)
    then(file)
    return file


def submit(file, operation, address=0, count=0):
    if not context and (error := call("io_setup", 1, ctypes.byref(context))):
        return error
    block = ctypes.create_string_buffer(struct.pack("16xHhiQQ24x", operation, 0, file, address, count))
    if (result := call("io_submit", context, 1, words(ctypes.addressof(block)))) != 1:
        return result
    event = words(0, 0, 0, 0)
    while call("io_getevents", context, 1, 1, event, 0) == "EINTR":
        pass  # the kernel itself interrupts this wait
    return event[2] if event[2] >= 0 else errno.errorcode[-event[2]]


def submit_vector(file, count):
    vector = words(DATA, count)
    return submit(file, AIO_WRITE_VECTOR, ctypes.addressof(vector), 1)


def copy(name, *arguments):
    """Makes a call that the kernel itself interrupts if a signal is pending, and so holds back the timer."""
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    result = call(name, *arguments)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])
    return result


def splice(file, count):
    reader, writer = os.pipe()
    os.write(writer, b"p" * count)
    os.close(writer)
    result = copy("splice", reader, 0, file, 0, 1 << 20, 0)
    os.close(reader)
    return result


def store_and_sync(file):
    with mmap.mmap(file, SIZE) as memory:
        memory[0] = 1
        return call("msync", ctypes.addressof(ctypes.c_char.from_buffer(memory)), SIZE, MS_SYNC)


source = new(O_RDONLY, SIZE)

#: Each writes `count` bytes. The copies ask for more than their source has, as Go and Python do.
WAYS = {
    "write": lambda file, count: call("write", file, DATA, count),
    "writev": lambda file, count: call("writev", file, words(0, 0, DATA, count), 2),
    "pwrite": lambda file, count: call("pwrite", file, DATA, count, 0),
    "pwritev": lambda file, count: call("pwritev", file, words(DATA, count), 1, 0),
    "pwritev2": lambda file, count: call("pwritev2", file, words(DATA, count), 1, -1, 0),
    "sendfile": lambda file, count: copy("sendfile", file, source, words(SIZE - count), 1 << 20),
    "copy_file_range": lambda file, count: copy("copy_file_range", source, words(SIZE - count), file, 0, 1 << 20, 0),
    "splice": splice,
    "fallocate": lambda file, count: call("fallocate", file, 0, 0, count),
    "fallocate, keeping the size": lambda file, count: call("fallocate", file, KEEP_SIZE, 0, count),
    "io_submit": lambda file, count: submit(file, AIO_WRITE, DATA, count),
    "io_submit, vector": submit_vector,
}
TARGETS = {
    "empty": new,
    "watched": lambda: fcntl.fcntl(new(), fcntl.F_DUPFD, FIRST_WATCHED),
    "nameless": lambda: os.open(".", O_RDWR | os.O_TMPFILE),
    "sparse": lambda: new(then=lambda file: os.ftruncate(file, SIZE)),
    "half reserved": lambda: new(then=lambda file: call("fallocate", file, 0, 0, SIZE // 2)),
    "reserved": lambda: new(then=lambda file: call("fallocate", file, 0, 0, SIZE)),
    "reserved behind its end": lambda: new(then=lambda file: call("fallocate", file, KEEP_SIZE, 0, SIZE)),
    "written": lambda: new(holding=SIZE),
    "synchronous": lambda: new(O_RDWR | O_DSYNC, SIZE),
    "read-only": lambda: new(O_RDONLY),
    "closed": lambda: CLOSED,
    "memory": lambda: os.memfd_create("memory"),
}
#: Each gets a file of SIZE + 1 bytes, with the offset at its end.
SINGLE_CALLS = {
    "short append": lambda file: call("write", file, DATA, 1),
    "O_APPEND": lambda file: fcntl.fcntl(file, fcntl.F_SETFL, O_APPEND) or call("pwrite", file, DATA, SIZE, 0),
    "RWF_APPEND": lambda file: call("pwritev2", file, words(DATA, SIZE), 1, 0, os.RWF_APPEND),
    "RWF_SYNC at the end": lambda file: call("pwritev2", file, words(DATA, SIZE), 1, -1, os.RWF_SYNC),
    "RWF_DSYNC in place": lambda file: call("pwritev2", file, words(DATA, SIZE), 1, 0, os.RWF_DSYNC),
    "zero range": lambda file: call("fallocate", file, ZERO_RANGE, SIZE, SIZE),
    "FICLONE": lambda file: call("ioctl", file, FICLONE, source),
    "FICLONERANGE": lambda file: call("ioctl", file, FICLONERANGE, words(source, 0, SIZE, 0)),
    "fsync": lambda file: call("fsync", file),
    "fdatasync": lambda file: call("fdatasync", file),
    "msync": store_and_sync,
    "asynchronous sync": lambda file: submit(file, AIO_SYNC),
    "punch": lambda file: call("fallocate", file, PUNCH_HOLE | KEEP_SIZE, 0, 2 * SIZE),
    "truncate": lambda file: [call("ftruncate", file, size) for size in (-1, 3, 2 * SIZE)],
    "bad syncs": lambda _: [call(name, CLOSED) for name in ("fsync", "fdatasync", "syncfs")],
    "msync without a file": lambda _: [store_and_sync(-1), call("msync", 0, 1, MS_SYNC), call("msync", 1, 1, MS_SYNC)],
    "bad buffer": lambda file: [call(name, file, BAD_ADDRESS, 1) for name in ("write", "writev")],
    "bad count": lambda file: [call("writev", file, words(DATA, -1), count) for count in (-1, 0, 1, 2000)],
    "bad offset": lambda file: [call("pwrite", file, DATA, SIZE, offset) for offset in (-1, (1 << 63) - 1)],
    "bad flags": lambda file: call("pwritev2", file, words(DATA, SIZE), 1, -1, 1 << 30),
    "bad allocation": lambda file: [call("fallocate", file, *rest, 2 * SIZE) for rest in [(0, -1), (PUNCH_HOLE, 0)]],
    "bad source": lambda file: [call("sendfile", file, CLOSED, 0, 1), call("splice", source, 0, file, 0, 1, 0)],
    "bad copy": lambda file: [call("copy_file_range", source, at, file, 0, 1, 1) for at in (0, BAD_ADDRESS)],
    "bad submission": lambda _: [call("io_setup", 0, words(0)), call("io_submit", context, 1, BAD_ADDRESS)],
    "copy to O_APPEND": lambda file: fcntl.fcntl(file, fcntl.F_SETFL, O_APPEND) or call("sendfile", file, source, 0, 1),
}


def prepare():
    """Opens the files for `write_all`, which may then meet a failing disk."""
    os.chdir(tempfile.mkdtemp(dir=home))
    for (target, make), (way, write) in itertools.product(TARGETS.items(), WAYS.items()):
        targets[f"{target}: {way}"] = make(), partial(write, count=SIZE)
    for way, write in WAYS.items():
        targets[f"no bytes: {way}"] = new(), partial(write, count=0)
    for name, action in SINGLE_CALLS.items():
        targets[name] = new(holding=SIZE + 1, then=lambda file: os.lseek(file, 0, os.SEEK_END)), action


def state(file):
    return None if file == CLOSED else [os.lseek(file, 0, os.SEEK_CUR), zlib.crc32(os.pread(file, 4 * SIZE, 0))]


def write_all():
    results = {}
    for name, (file, action) in targets.items():
        results[name] = {"before": state(file), "result": action(file), "after": state(file)}
        call("close", file)
    return results


def opened(*arguments):
    if isinstance(file := call(*arguments), str):
        return file
    return [call("fcntl", file, fcntl.F_GETFL), call("write", file, DATA, 3), call("close", file)]


PATHS = [b"file", b"missing", b"folder", b"link", b"dangling", b"loop", b"file/", b"no/file", b"", b"\xff", b"n" * 5000, BAD_ADDRESS]
#: Each gets a path, and the descriptor of the working directory.
PATH_CALLS = {
    "open": lambda path, _: opened("open", path, O_WRONLY | O_APPEND),
    "creat": lambda path, _: opened("creat", path, 0o600),
    "openat": lambda path, here: opened("openat", here, path, O_RDWR | O_CREAT | os.O_EXCL, 0o640),
    "openat, bad folder": lambda path, _: opened("openat", CLOSED, path, O_RDWR),
    "openat2": lambda path, here: opened("openat2", here, path, words(O_RDWR | O_TRUNC | os.O_NOFOLLOW, 0, 0), 24),
    "openat2, bad flags": lambda path, here: opened("openat2", here, path, BAD_ADDRESS, 24),
    "truncate": lambda path, _: [call("truncate", path, size) for size in (-1, 1)],
    "rename": lambda path, _: call("rename", path, b"other"),
    "renameat": lambda path, here: call("renameat", here, b"other", AT_FDCWD, path),
    "renameat2": lambda path, here: [call("renameat2", here, path, here, b"other", flags) for flags in (1, 2, 3)],
    "link": lambda path, _: call("link", path, b"second"),
    "linkat": lambda path, here: call("linkat", here, b"other", here, path, 0),
    "unlink": lambda path, _: call("unlink", path),
    "unlinkat": lambda path, here: [call("unlinkat", here, path, flags) for flags in (1, 0x200, 0)],
}


def describe(entry):
    status = entry.stat(follow_symlinks=False)
    return [entry.name, status.st_mode, status.st_nlink, status.st_size]


def use_paths():
    results = {}
    for name, action in PATH_CALLS.items():
        os.chdir(tempfile.mkdtemp(dir=home))
        os.mkdir("folder")
        for link, target in ("link", "file"), ("dangling", "nothing"), ("loop", "loop"):
            os.symlink(target, link)
        for file in "file", "other":
            Path(file).write_text(file)
        here = os.open(".", O_RDONLY)
        for path in PATHS:
            results[f"{name}: {path!r:.20}"] = [action(path, here), sorted(map(describe, os.scandir()))]
        os.close(here)
    return results


def transcript(timer_seconds=0):
    if timer_seconds:
        # Python installs its handlers without SA_RESTART.
        signal.signal(signal.SIGALRM, lambda *_: None)
        signal.setitimer(signal.ITIMER_REAL, timer_seconds, timer_seconds)
    prepare()
    return write_all() | use_paths()


if __name__ == "__main__":
    server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
    while True:
        with server.accept()[0] as client, client.makefile() as lines:
            if expression := lines.readline():
                client.sendall(json.dumps(eval(expression)).encode())
