"""Shows three serializable transactions of PostgreSQL that all commit, although no serial order explains their reads.

Exits with 0 if that happens, and if PostgreSQL aborts a transaction in each try of the control.
"""

import os
import pwd
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import psycopg2  # type: ignore[import-untyped]

TRIES = 20
#: A commit releases its locks after it has become visible, and before ReleasePredicateLocks. So many locks widen the race.
LOCKS = 100_000
BEGIN = "begin isolation level serializable"


class Session:
    def __init__(self, socket_folder: str) -> None:
        self.connection = psycopg2.connect(host=socket_folder, user="postgres", dbname="postgres")
        self.connection.autocommit = True

    def run(self, sql: str) -> object:
        """Returns the first value of the last statement's result, if it has one."""
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchone()[0] if cursor.description else None

    def close(self) -> None:
        self.connection.close()


def commits_cycle(server: str, observer: Session, waits_for_commit: bool) -> bool:
    """Runs the three transactions once. Returns whether all have committed, with reads that form a cycle."""
    observer.run("update x set v = 0; update y set v = 0")
    with closing(Session(server)) as a, closing(Session(server)) as b, closing(Session(server)) as c, ThreadPoolExecutor() as threads:
        y_in_a = a.run(f"{BEGIN}; update x set v = 1; select v from y")
        b.run(f"{BEGIN}; update y set v = 1; select count(pg_advisory_xact_lock(n)) from generate_series(1, {LOCKS}) n")
        commit_of_b = threads.submit(b.run, "commit")
        if waits_for_commit:
            commit_of_b.result()
        while observer.run("select v from y") == 0 and not commit_of_b.done():
            pass
        try:
            y_in_c = c.run(f"{BEGIN}; select v from y")
            a.run("commit")
            commit_of_b.result()
            x_in_c = c.run("select v from x")
            c.run("commit")
        except psycopg2.errors.SerializationFailure:
            return False
    if (y_in_a, y_in_c, x_in_c) != (0, 1, 0):
        raise RuntimeError(f"unexpected reads: y = {y_in_a} in A; y = {y_in_c} and x = {x_in_c} in C")
    return True


@contextmanager
def running_server() -> Iterator[str]:
    """Starts a new server that listens only on a Unix socket, and yields the socket's folder."""
    # Debian keeps the server's programs outside the PATH.
    pg_ctl = shutil.which("pg_ctl") or max(Path("/usr/lib/postgresql").glob("*/bin/pg_ctl"), default="pg_ctl")
    with tempfile.TemporaryDirectory() as folder:
        account: dict[str, Any] = {}
        if os.getuid() == 0:  # PostgreSQL refuses to run as root.
            account = {"user": "nobody", "group": pwd.getpwnam("nobody").pw_gid, "extra_groups": []}
            shutil.chown(folder, "nobody")

        def control(*arguments: str) -> None:
            subprocess.run([pg_ctl, "--silent", "-D", "data", *arguments], cwd=folder, check=True, **account)

        control("init", "-o", "-U postgres --auth trust --no-locale --no-sync")
        try:
            control("start", "-l", "log", "-o", f"-h '' -k '{folder}' -c max_locks_per_transaction=2000")
            yield folder
        finally:
            control("stop", "-m", "immediate")


def main() -> int:
    with running_server() as server, closing(Session(server)) as observer:
        print("PostgreSQL", observer.run("show server_version"))
        observer.run("create table x as select 0 v; create table y as select 0 v")
        cycles = sum(commits_cycle(server, observer, waits_for_commit=False) for _ in range(TRIES))
        print(f"C begins when B's write is visible: {cycles} cycles committed, {TRIES - cycles} aborted")
        in_control = sum(commits_cycle(server, observer, waits_for_commit=True) for _ in range(TRIES))
        print(f"control, C begins when B's commit has returned: {in_control} cycles committed, {TRIES - in_control} aborted")
    return 0 if cycles > 0 and in_control == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
