"""Makes the calls that the wire suspends while signals arrive, and prints what has gone wrong, or `undisturbed`.

    signalled.py SOURCE [ROUNDS]

SOURCE names who sends the signals. With PORT, the program goes on as a server afterwards.
"""

import ctypes
import os
import select
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

libc = ctypes.CDLL(None, use_errno=True)


def handle(number):
    signal.signal(number, lambda *_: None)


def start_timer():
    signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)


def repeat(action):
    def forever():
        while True:
            action()
            time.sleep(0.0005)

    threading.Thread(target=forever, daemon=True).start()


def make_calls(after_each=lambda: None):
    with tempfile.TemporaryDirectory(dir=".") as folder, socket.create_server(("127.0.0.1", 0)) as server:
        with socket.socket(socket.AF_UNIX) as local:
            local.bind(f"\0{os.getpid()}")
            local.listen()
            for _ in range(int(sys.argv[2]) if sys.argv[2:] else 1000):
                for listener in server, local:
                    with socket.socket(listener.family) as client:
                        client.connect(listener.getsockname())
                        client.getpeername()
                        listener.accept()[0].close()
                with socket.socket(type=socket.SOCK_DGRAM) as udp:
                    udp.bind(("127.0.0.1", 0))
                    udp.connect(udp.getsockname())
                    # Python itself would repeat this call.
                    assert libc.write(udp.fileno(), b"x", 1) == 1, os.strerror(ctypes.get_errno())
                open(f"{folder}/new", "w").close()
                os.rename(f"{folder}/new", f"{folder}/old")
                os.unlink(f"{folder}/old")
                os.uname()
                after_each()
    print("undisturbed", flush=True)


def timer():
    handle(signal.SIGALRM)
    start_timer()
    make_calls()


def children():
    handle(signal.SIGCHLD)
    make_calls(lambda: subprocess.Popen(["true"]))


def fork():
    """The child inherits the handler, and never installs one."""
    handle(signal.SIGALRM)
    if child := os.fork():
        assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 3
    else:
        start_timer()
        make_calls()
        os._exit(3)


def thread():
    """The thread that gets the signals is older than the handler."""
    go = threading.Event()
    worker = threading.Thread(target=lambda: (go.wait(), make_calls()))
    worker.start()
    handle(signal.SIGUSR1)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    repeat(lambda: os.kill(os.getpid(), signal.SIGUSR1))
    go.set()
    worker.join()


def replaced():
    """A thread that starts another program takes over the id of the first thread."""
    handle(signal.SIGIO)
    threading.Thread(target=os.execv, args=(sys.executable, [sys.executable, __file__, "timer", "50"])).start()
    threading.Event().wait()


def debugger():
    """Only the child that asks for another tracer loses its guard."""
    handle(signal.SIGALRM)
    start_timer()
    if os.fork() == 0:
        os._exit(libc.ptrace(0, 0, 0, 0))
    assert os.wait()[1] == 0
    make_calls()


def ignored():
    """Only a traced process is woken by the SIGCHLD that it ignores. Python itself would repeat the wait."""
    handle(signal.SIGIO)
    with select.epoll() as events, subprocess.Popen("(sleep 0.3; echo) & sleep 0.1", shell=True, stdout=subprocess.PIPE) as child:
        events.register(child.stdout)
        assert libc.epoll_wait(events.fileno(), ctypes.create_string_buffer(16), 1, -1) == 1
    print("undisturbed", flush=True)


def waits():
    """Calls that really wait have to be interrupted, or this never ends."""
    with tempfile.TemporaryDirectory(dir=".") as folder:
        os.mkfifo(f"{folder}/fifo")
        reading, writing = os.pipe()
        actions = [
            lambda: os.read(reading, 1),
            lambda: os.write(os.dup2(writing, 1000), bytes(4096)),
            lambda: os.open(f"{folder}/fifo", os.O_WRONLY),
        ]
        for family, address in (socket.AF_INET, ("127.0.0.1", 0)), (socket.AF_UNIX, f"{folder}/socket"):
            full = socket.socket(family)
            full.bind(address)
            full.listen(0)
            actions.append(lambda full=full: socket.socket(full.family).connect(full.getsockname()))
        signal.signal(signal.SIGALRM, signal.default_int_handler)
        for action in actions:
            try:
                # The timer repeats, because Python misses a signal that comes just before a call.
                signal.setitimer(signal.ITIMER_REAL, 0.2, 5)
                while True:
                    action()
            except KeyboardInterrupt:
                pass
    print("undisturbed", flush=True)


try:
    globals()[sys.argv[1]]()
finally:
    signal.setitimer(signal.ITIMER_REAL, 0)
if "PORT" in os.environ:
    with socket.create_server(("127.0.0.1", int(os.environ["PORT"]))) as main:
        while True:
            main.accept()[0].close()
