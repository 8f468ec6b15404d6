"""Shows that InnoDB can write a checkpoint past pages that it has not synced, so that a power cut loses a commit.

Exits with 0 if it does, and if nothing is lost in the control, which has the same schedule and adds the missing sync.
"""

import getpass
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pymysql  # type: ignore[import-untyped]

SERVER = shutil.which("mariadbd") or "/usr/sbin/mariadbd"
ROWS = 1000
#: The table `t` lives in ibdata1, and `other` in a file of its own.
SCHEMA = f"""create database test;
create table test.other (k int primary key, v int) stats_persistent = 0;
insert into test.other values (1, 0);
set global innodb_file_per_table = off;
create table test.t (k int primary key, v int, padding char(200)) stats_persistent = 0;
insert into test.t select seq, 0, '' from test.seq_1_to_{ROWS};
"""
PAGE_BYTES = 16384
TIMEOUT_SECONDS = 90


def wait_for(event: str, has_happened: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not has_happened():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {event}")
        time.sleep(0.02)


def connect(folder: Path) -> Any:
    return pymysql.connect(unix_socket=str(folder / "socket"), database="test", autocommit=True, read_timeout=TIMEOUT_SECONDS)


def query(folder: Path, sql: str) -> int:
    """Commits one statement. Returns the last value of its first row, or 0 if it has no rows."""
    with connect(folder) as connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return int(cursor.fetchone()[-1]) if cursor.description else 0


def answers(folder: Path) -> bool:
    try:
        return query(folder, "select 1") == 1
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


def commit_and_await_checkpoint(folder: Path) -> None:
    query(folder, "update t, other set t.v = 1, other.v = 1")
    committed = query(folder, "show status like 'Innodb_lsn_current'")
    (folder / "armed").touch()

    def has_checkpoint() -> bool:
        query(folder, "set global innodb_max_dirty_pages_pct = 0")  # Each assignment wakes the page cleaner.
        return query(folder, "show status like 'Innodb_lsn_last_checkpoint'") >= committed

    wait_for("a checkpoint", has_checkpoint)


def discard_unsynced_pages(folder: Path) -> int:
    """Does to ibdata1 what a power cut may do, and returns the number of pages that change."""
    written = (folder / "ibdata1").read_bytes()
    synced = (folder / "ibdata1.synced").read_bytes()
    (folder / "ibdata1").write_bytes(synced)
    pages = (slice(offset, offset + PAGE_BYTES) for offset in range(0, len(written), PAGE_BYTES))
    return sum(written[page] != synced[page] for page in pages)


def loses_commit(label: str, *variables: str) -> bool:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        library = folder / "schedule.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("schedule.c")], check=True)
        server = [SERVER, "--no-defaults", f"--datadir={folder}", f"--socket={folder}/socket", f"--user={getpass.getuser()}"]
        # Without native asynchronous I/O, the writes go through pwrite64, where the library can delay them.
        server += ["--skip-networking", "--skip-grant-tables", "--innodb-flush-method=fsync", "--innodb-use-native-aio=0"]
        server += ["--innodb-write-io-threads=64"]  # The delayed writes must leave a thread free to complete the first one.
        bootstrap = [*server, "--bootstrap", "--innodb-fast-shutdown=0"]  # A slow shutdown leaves nothing to purge.
        subprocess.run(bootstrap, input=SCHEMA, text=True, stderr=subprocess.DEVNULL, check=True)

        with running_until_killed(["env", f"LD_PRELOAD={library}", *variables, *server], folder):
            # An open snapshot holds back the purge, whose writes would cause a further sync of ibdata1.
            reader = connect(folder)
            reader.query("start transaction with consistent snapshot")
            commit_and_await_checkpoint(folder)
        reader.close()
        unsynced = discard_unsynced_pages(folder)
        with running_until_killed(server, folder):
            updated = query(folder, "select count(*) from t where v = 1")
    print(f"{label}: {unsynced} pages unsynced after the checkpoint; {updated} of {ROWS} rows keep the committed update")
    return updated < ROWS


if __name__ == "__main__":
    subprocess.run([SERVER, "--version"], check=True)
    is_shown = loses_commit("the page cleaner pauses after its sync")
    is_control_clean = not loses_commit("control, it syncs again after the pause", "CONTROL=1")
    sys.exit(0 if is_shown and is_control_clean else 1)
