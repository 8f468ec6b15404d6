"""The pool file of a worker: killed in the middle, out of space, edited by hand."""

from __future__ import annotations

import json
import os
import re
import resource
import shutil
import signal
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from websockets.exceptions import ConnectionClosed

from cluster import Cluster
from eventually import eventually
from peers import dial
from transactions import message, pool_text, transaction
from worker import WORKER, Worker

pytestmark = pytest.mark.guards_data


@pytest.fixture
def worker(tmp_path: Path) -> Iterator[Worker]:
    made = Worker(tmp_path)
    yield made
    made.kill()


@pytest.mark.parametrize("durability", ["normal", "strict"])
def test_what_was_acknowledged_survives_kill_9_at_any_moment(worker: Worker, durability: str) -> None:
    acknowledged: list[dict] = []
    for round_number in range(5):
        worker.start(DURABILITY=durability)
        sent = [transaction() for _ in range(3000)]
        with dial(worker.address) as client:

            def send() -> None:
                try:
                    for data in sent:
                        client.send(message(data))
                except ConnectionClosed:  # it is killed in the middle
                    pass

            sender = threading.Thread(target=send)
            sender.start()
            try:
                for count, data in enumerate(sent):
                    assert json.loads(client.recv(timeout=20))["type"] == "SUCCESS"
                    acknowledged.append(data)
                    if count == 100 * (round_number + 1):
                        worker.process.send_signal(signal.SIGKILL)
            except ConnectionClosed:
                assert count > 100 * (round_number + 1), "it ended before it was killed"
            finally:
                sender.join()
        worker.kill()
    worker.start(DURABILITY=durability)
    pool = [data["hash"] for data in worker.pool()]
    assert len(set(pool)) == len(pool), "none twice"
    assert {data["hash"] for data in acknowledged} <= set(pool)


def test_a_full_disk_loses_nothing_and_is_got_over(worker: Worker) -> None:
    """The limit on the size of files stands for the disk: a write beyond it is cut short, then refused."""
    worker.start()
    stored = [transaction() for _ in range(20)]
    for data in stored:
        assert worker.submit(data)[0] == 200
    pid, limit = worker.process.pid, worker.file.stat().st_size + 100
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))
    status, answer = worker.submit(refused := transaction())
    assert (status, answer["data"]["code"]) == (503, "not_stored")
    assert worker.pool() == stored, "the file is whole, and what was refused is not in it"
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    eventually(lambda: worker.submit(refused)[0] == 200, "it works again", 30)
    worker.kill()
    worker.start()
    assert worker.pool() == [*stored, refused]


@pytest.mark.skipif(shutil.which("strace") is None, reason="strace is not installed")
@pytest.mark.parametrize("call", ["write", "fsync", "rename", "ftruncate", "fdatasync", "pwrite64"])
def test_mending_a_torn_end_may_be_killed_at_any_step(worker: Worker, call: str) -> None:
    """Before each call by which the worker changes a file in doing so."""
    stored = [transaction() for _ in range(3)]
    lines = ",\n".join(json.dumps(data) for data in [*stored, transaction()])
    worker.file.write_text("[\n" + lines[:-20])
    inject = ["-e", f"trace={call}", "-e", f"inject={call}:signal=KILL:when=1"]
    with subprocess.Popen(
        ["strace", "-o", "/dev/null", *inject, WORKER, worker.folder],
        env={"PORT": str(worker.port)}, stdout=subprocess.DEVNULL, start_new_session=True,
    ) as traced:
        try:
            assert traced.wait(timeout=30) == -signal.SIGKILL
        except subprocess.TimeoutExpired:
            os.killpg(traced.pid, signal.SIGKILL)
            raise
    worker.start()
    assert worker.pool() == stored
    assert worker.submit(transaction())[0] == 200


@contextmanager
def first_synchronisation_failing(worker: Worker, log: Path) -> Iterator[None]:
    """The kernel reports an I/O error for the worker's next fdatasync; `log` gets its writes from then on."""
    inject = ["-e", "trace=pwrite64,fdatasync", "-e", "inject=fdatasync:error=EIO:when=1"]
    command = ["strace", "-f", "-p", str(worker.process.pid), "-o", str(log), "-s", "100000", "-e", "signal=none", *inject]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as strace:
        try:
            first = strace.stderr.readline()
            if "attached" not in first:
                pytest.skip(f"this machine does not let strace trace: {first.strip()}")
            yield
        finally:
            strace.terminate()


@pytest.mark.skipif(shutil.which("strace") is None, reason="strace is not installed")
def test_what_a_failed_synchronisation_may_have_lost_is_written_again(worker: Worker) -> None:
    """The kernel may drop what it could not write, and succeed the next time."""
    worker.start()
    log = worker.folder / "strace.log"
    with first_synchronisation_failing(worker, log):
        assert worker.submit(stored := transaction())[0] == 503
        eventually(lambda: "EIO" in log.read_text(), "the synchronisation fails")

        def is_written_again() -> bool:
            again, synchronised, _ = log.read_text().partition("EIO")[2].partition("fdatasync")
            return bool(synchronised) and stored["hash"] in again

        eventually(is_written_again, "it is written again and synchronised")
        eventually(worker.is_healthy, "the node is healthy again")
    assert worker.pool() == [stored]
    assert worker.submit(transaction())[0] == 200


@pytest.mark.skipif(shutil.which("strace") is None, reason="strace is not installed")
def test_what_could_not_be_synchronised_is_refused_if_the_durability_is_strict(worker: Worker) -> None:
    worker.start(DURABILITY="strict")
    assert worker.submit(stored := transaction())[0] == 200
    with first_synchronisation_failing(worker, worker.folder / "strace.log"):
        assert worker.submit(refused := transaction())[0] == 503
        assert worker.pool() == [stored]
        eventually(lambda: worker.submit(refused)[0] == 200, "the node stores again")
    assert worker.pool() == [stored, refused]


@pytest.mark.skipif(shutil.which("strace") is None, reason="strace is not installed")
@pytest.mark.parametrize("is_stored", [False, True], ids=["new", "left by a killed process"])
def test_the_first_success_follows_a_sync_of_the_pool_and_its_folder(worker: Worker, is_stored: bool) -> None:
    data = transaction()
    worker.file.write_text(pool_text([data]) if is_stored else "[]\n")
    (worker.folder / ".env").write_text("LOG_LEVEL=warn\n")
    worker.start()
    log = worker.folder / "strace.log"
    command = ["strace", "-fy", "-s", "999", "-p", str(worker.process.pid), "-o", str(log)]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as strace:
        try:
            if "attached" not in (first := strace.stderr.readline()):
                pytest.skip(f"this machine does not let strace trace: {first.strip()}")
            assert worker.submit(data)[0] == 200
            eventually(lambda: "SUCCESS" in log.read_text(), "strace has seen the answer")
        finally:
            strace.terminate()
    synced = set(re.findall(r"f(?:data)?sync\(\d+<(.*?)>", log.read_text().partition("SUCCESS")[0]))
    assert synced >= {str(path) for path in (worker.file, worker.folder / ".env", worker.folder, worker.folder.parent)}


def test_what_a_full_disk_refuses_is_not_counted(cluster: Cluster) -> None:
    cluster.do("up", 1)
    cluster.do("send", json.dumps(transaction()))
    limit = (cluster.folder(1) / "transactions.json").stat().st_size + 100
    resource.prlimit(cluster.node(1)["pid"], resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))
    refused = cluster.run("send", json.dumps(transaction()))
    assert refused.returncode == 1 and "could not be stored: transactions.json" in refused.stderr
    assert cluster.node(1)["transactions"] == 1


DAMAGE = {
    "empty": (b"", "0 bytes"),
    "object": (b"{}\n", "expected a JSON array"),
    "half a file": (b"[ {\"a\":1}, {\"b\"", "transactions.json"),
    "changed amount": (
        b'[\n{"a":1},\n{"fromAddress":null,"toAddress":"04","amount":1,"timeStamp":2,"hash":"00"},\n{"b":2}\n]\n',
        "transactions.json:3",
    ),
    "not UTF-8": (b'[\n{"a":"\xff"},\n{"b":2}\n]\n', "transactions.json:2"),
}


@pytest.mark.parametrize(("content", "named"), DAMAGE.values(), ids=DAMAGE.keys())
def test_damage_that_no_crash_explains_is_refused_by_name(worker: Worker, content: bytes, named: str) -> None:
    worker.file.write_bytes(content)
    code, error = worker.refuse()
    assert code == 12
    assert named in error and str(worker.file) in error
    assert worker.file.read_bytes() == content, "the file stays as it was"
    assert [path.name for path in worker.folder.iterdir()] == ["transactions.json"]


def test_a_folder_where_nothing_can_be_written_is_refused_by_name(worker: Worker) -> None:
    worker.folder = Path("/proc/self")
    code, error = worker.refuse()
    assert code == 11
    assert "transactions.json" in error


def test_an_edited_file_is_taken_and_kept(worker: Worker) -> None:
    edited = json.dumps(made := [transaction(), transaction()], indent=2)
    worker.file.write_text(edited)
    worker.start()
    assert worker.pool() == made
    assert len(worker.file.read_text().splitlines()) == 4, "one transaction a line"
    backups = [path for path in worker.folder.iterdir() if path.name.startswith("transactions.json.")]
    assert [path.read_text() for path in backups] == [edited]
    assert worker.submit(transaction())[0] == 200
