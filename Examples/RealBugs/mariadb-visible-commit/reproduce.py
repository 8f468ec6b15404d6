"""Shows that a serializable transaction of MariaDB can read a commit that a crash then undoes.

Exits with 0 if it does, and if the commit survives in the control, which has a synced binary log.
"""

import getpass
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pymysql  # type: ignore[import-untyped]

SERVER = shutil.which("mariadbd") or "/usr/sbin/mariadbd"
SCHEMA = "create database test;\ncreate table test.t (k int primary key, v int);\ninsert into test.t values (1, 0);\n"
TIMEOUT_SECONDS = 90


def wait_for(event: str, has_happened: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not has_happened():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {event}")
        time.sleep(0.02)


def transact(folder: Path, sql: str) -> object:
    """Commits a serializable transaction of one statement, and returns the first value that it has read."""
    with pymysql.connect(unix_socket=str(folder / "socket"), database="test") as connection, connection.cursor() as cursor:
        cursor.execute("set transaction isolation level serializable")
        cursor.execute(sql)
        row = cursor.fetchone()
        connection.commit()
    return row[0] if row else None


def answers(folder: Path) -> bool:
    try:
        return transact(folder, "select 1") == 1
    except pymysql.OperationalError:
        return False


@contextmanager
def running_until_killed(command: list[str], folder: Path) -> Iterator[None]:
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as server:
        try:
            wait_for("the server to start", lambda: answers(folder))
            yield
        finally:
            server.kill()


def value_after_crash(label: str, *options: str) -> object:
    """Changes a value from 0 to 1, kills the server once a reader has seen the 1, and returns the value after recovery."""
    with tempfile.TemporaryDirectory() as name, ThreadPoolExecutor() as threads:
        folder = Path(name).resolve()
        server = [SERVER, "--no-defaults", f"--datadir={folder}", f"--socket={folder}/socket", f"--user={getpass.getuser()}"]
        server += ["--skip-networking", "--skip-grant-tables", *options]
        subprocess.run([*server, "--bootstrap"], input=SCHEMA, text=True, stderr=subprocess.DEVNULL, check=True)
        # strace delays each write of the redo log. With -D, the server is still our own child.
        slow_disk = ["strace", "-D", "-f", "-P", f"{folder}/ib_logfile0", "-e", "inject=pwrite64:delay_enter=3s"]

        with running_until_killed([*slow_disk, *server], folder):
            writer = threads.submit(transact, folder, "update t set v = 1")
            wait_for("a reader to see the update", lambda: transact(folder, "select v from t") == 1)
        outcome = "lost its connection" if writer.exception() else "was acknowledged"
        with running_until_killed(server, folder):
            value = transact(folder, "select v from t")
    print(f"{label}: a reader saw 1 and committed, the writer {outcome}, and after the crash the value is {value}")
    return value


if __name__ == "__main__":
    subprocess.run([SERVER, "--version"], check=True)
    is_shown = value_after_crash("default durability") == 0
    is_control_clean = value_after_crash("control, synced binary log", "--log-bin=bin", "--sync-binlog=1") == 1
    sys.exit(0 if is_shown and is_control_clean else 1)
