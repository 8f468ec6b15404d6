"""A store to hunt in: node-1 keeps a journal, and the other nodes pass each request on to it.

    PUT /KEY/VALUE        adds the value to the key, and answers with its place in the journal
    PUT /KEY/VALUE/OLD    the same if OLD is the key's last value, otherwise 409
    GET /KEY/all          the key's values; `last` is the last of them, `count` their number

A request is HTTP, or such a line alone. A line is answered with status and text, and with CRLF at the end.
The arguments are the node's number, the ports of all nodes with commas between them, and any of `Mode`.
Without a mode the store is right.
"""

import os
import socket
import sys
import threading
import time
from enum import Enum

Answer = tuple[int, str]


class Mode(Enum):
    # Habits, which break no promise.
    REDIRECTS = "redirects"  # followers answer 307, with node-1 or with the address in ELSEWHERE
    ONLY_LEADS = "only-leads"  # followers answer 503
    FAILS_IF_MISSING = "fails-if-missing"  # a key without a value gets 500 instead of 404
    DECLINES = "declines"  # v1 to v999, the values of stories, get 403
    ELECTS = "elects"  # writes get 503 for ELECTION_SECONDS from the first one on
    MUMBLES = "mumbles"  # messages between the nodes begin with bytes that are no text
    SYNCS = "syncs"  # a node syncs under a hail of signals at its start, and exits if a sync fails
    FLUSHES = "flushes"  # node-1 syncs its journal before it answers, and so survives a power cut
    STUMBLES = "stumbles"  # the first write after v0, the first cas and the first read of a missing key get 503
    LOCKS = "locks"  # of the writes v1 to v9 that the hunt makes at once, all but v2 get 409, as if that held a lock
    # Bugs that show with v10 to v99, which the hunt does not write before a story.
    LOSES = "loses"  # the value is acknowledged, but not stored
    DOUBLES = "doubles"  # it is stored twice
    INVENTS = "invents"  # v500 is stored with it
    DENIES = "denies"  # it is stored, but gets 403
    REVERSES = "reverses"  # node-3 shows the values backwards
    # Bugs of a node that has started again.
    REPLAYS = "replays"  # it applies its journal twice
    FREEZES = "freezes"  # it takes no write
    DROPS = "drops"  # it acknowledges writes, but stores none
    LAGS = "lags"  # it shows no values while the file in OBSTACLE exists
    # Other bugs.
    RACES = "races"  # a compare-and-set waits for another between its comparison and its write
    TRIPS = "trips"  # v5 crashes node-1
    CRASHES = "crashes"  # every write does
    FAILS = "fails"  # every write gets 500, and leaves an error in the log


ELECTION_SECONDS = 1.2
#: How long a compare-and-set waits for its rival; less than the timeout of the tests' clients.
RIVAL_SECONDS = 8

number, leader_port = int(sys.argv[1]), int(sys.argv[2].split(",")[0])
modes = {Mode(word) for word in sys.argv[3:]}
has_restarted = os.path.exists("journal")
journal = open("journal", "a+", buffering=1)
journal.seek(0)
entries = [line.split() for line in journal] * (2 if Mode.REPLAYS in modes else 1)
lock = threading.Lock()
rivals = threading.Barrier(2)
first_write: float | None = None
stumbles = {"write", "cas", "missing"} if Mode.STUMBLES in modes else set()


def values_of(key: str) -> list[str]:
    return [value for name, value in entries if name == key]


def has_digits(value: str, *counts: int) -> bool:
    return len(value) - 1 in counts


def stumbles_over(request: str) -> bool:
    is_first = request in stumbles
    stumbles.discard(request)
    return is_first


def read(key: str, view: str) -> Answer:
    values = values_of(key)
    if view == "count":
        return 200, str(len(values))
    if not values and key != "k1" and stumbles_over("missing"):
        return 503, "busy"
    if not values:
        return 500 if Mode.FAILS_IF_MISSING in modes else 404, "no such key"
    return 200, values[-1] if view == "last" else " ".join(values)


def refusal(value: str) -> Answer | None:
    global first_write
    first_write = first_write or time.monotonic()
    if Mode.CRASHES in modes or Mode.TRIPS in modes and value == "v5":
        raise RuntimeError("the journal is torn")
    if Mode.FAILS in modes:
        print("ERROR: the disk is full", flush=True)
        return 500, "try later"
    if Mode.ELECTS in modes and time.monotonic() < first_write + ELECTION_SECONDS:
        return 503, "no leader yet"
    if Mode.FREEZES in modes and has_restarted:
        return 403, "read-only"
    if Mode.DECLINES in modes and value != "v0" and has_digits(value, 1, 2, 3):
        return 403, "declined"
    if Mode.LOCKS in modes and value not in ("v0", "v2") and has_digits(value, 1):
        return 409, "locked"
    return None


def write(key: str, value: str, old: str | None = None) -> Answer:
    bugs = modes if has_digits(value, 2) else set()
    with lock:
        if answer := refusal(value):
            return answer
        if values_of(key) and stumbles_over("write" if old is None else "cas"):
            return 503, "busy"
        if old is not None and values_of(key)[-1:] != [old]:
            return 409, "another value"
        if Mode.RACES in modes and old not in (None, value):
            lock.release()
            rivals.wait(RIVAL_SECONDS)
            lock.acquire()
        place = len(entries) + 1
        is_lost = Mode.LOSES in bugs or Mode.DROPS in modes and has_restarted
        stored = [] if is_lost else [value] * (2 if Mode.DOUBLES in bugs else 1)
        for each in stored + (["v500"] if Mode.INVENTS in bugs else []):
            journal.write(f"{key} {each}\n")
            entries.append([key, each])
        if Mode.FLUSHES in modes:
            os.fsync(journal)
    return (403, "denied") if Mode.DENIES in bugs else (200, str(place))


def pass_on(method: str, path: str) -> Answer:
    try:
        with socket.create_connection(("127.0.0.1", leader_port)) as link, link.makefile("rb") as answers:
            link.sendall((b"\0\1" if Mode.MUMBLES in modes else b"") + f"{method} {path}\n".encode())
            line = answers.readline().decode()
    except OSError:
        line = ""
    return (int(line[:3]), line[4:-2]) if line.endswith("\r\n") else (504, "node-1 does not answer")


def respond(method: str, path: str) -> Answer:
    if number == 1:
        return (read if method == "GET" else write)(*path.split("/")[1:])
    if Mode.REDIRECTS in modes:
        return 307, f"http://{os.environ.get('ELSEWHERE', f'127.0.0.1:{leader_port}')}{path}"
    if Mode.ONLY_LEADS in modes:
        return 503, "not the leader"
    return pass_on(method, path)


def shown(text: str) -> str:
    """Returns what this node shows its clients of the values that it has read."""
    if Mode.LAGS in modes and has_restarted and os.path.exists(os.environ["OBSTACLE"]):
        return ""
    if Mode.REVERSES in modes and number == 3 and any(has_digits(value, 2) for value in text.split()):
        return " ".join(reversed(text.split()))
    return text


def serve(connection: socket.socket) -> None:
    try:
        with connection, connection.makefile("rb") as lines:
            if not (line := lines.readline()).endswith(b"\n"):  # a broken link may leave half a line
                return
            method, path, *http = line.lstrip(b"\0\1").decode().split()
            while http and lines.readline().strip():
                pass
            try:
                status, text = respond(method, path)
            except RuntimeError:
                # The connection stays open until the exit, so no client goes on before the crash.
                sys.excepthook(*sys.exc_info())
                os._exit(1)
            if not http:
                connection.sendall(f"{status} {text}\r\n".encode())
                return
            body = shown(text) if (method, status) == ("GET", 200) else text
            location = f"Location: {text}\r\n" if status == 307 else ""
            head = f"HTTP/1.1 {status} \r\n{location}Content-Length: {len(body)}\r\nConnection: close\r\n\r\n"
            connection.sendall((head + body).encode())
    except OSError:
        pass  # the client has gone


def sync_under_signals() -> None:
    """Calls fsync through ctypes, because os.fsync repeats an interrupted call."""
    import ctypes
    import signal

    library = ctypes.CDLL(None, use_errno=True)
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.0002, 0.0002)
    for _ in range(50):
        if library.fsync(journal.fileno()):
            raise OSError(ctypes.get_errno(), "fsync has failed")
    signal.setitimer(signal.ITIMER_REAL, 0)


if Mode.SYNCS in modes:
    sync_under_signals()
listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])), backlog=128)
while True:
    threading.Thread(target=serve, args=[listener.accept()[0]], daemon=True).start()
