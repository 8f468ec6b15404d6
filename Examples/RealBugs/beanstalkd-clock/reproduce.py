"""Shows that `beanstalkd -f0` acknowledges jobs without a sync after its clock has stepped back.

Exits with 0 if it does, and if the controls, in which the clock is right, have a sync for each job.
"""

import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

JOBS = 10
TIMEOUT_SECONDS = 60


def connect(link: socket.socket, path: Path) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while link.connect_ex(str(path)) != 0:
        if time.monotonic() > deadline:
            raise TimeoutError("beanstalkd has not started")
        time.sleep(0.02)
    link.settimeout(TIMEOUT_SECONDS)


def put_jobs(label: str, link: socket.socket, trace: Path) -> int:
    """Puts the jobs one at a time, and returns how many syncs the server made meanwhile."""
    # strace logs a call before the server may continue, so the trace is complete when an answer arrives.
    earlier = trace.read_text().count("sync(")
    with link.makefile() as answers:
        for _ in range(JOBS):
            link.sendall(b"put 0 0 60 1\r\nx\r\n")
            answer = answers.readline()
            if not answer.startswith("INSERTED"):
                raise RuntimeError(f"beanstalkd answered {answer!r}")
    syncs = trace.read_text().count("sync(") - earlier
    print(f"{label}: {JOBS} jobs acknowledged, {syncs} syncs")
    return syncs


def reproduce(folder: Path) -> bool:
    subprocess.run(["beanstalkd", "-v"], check=True)
    subprocess.run(["cc", "-shared", "-fPIC", "-o", folder / "clock.so", Path(__file__).with_name("clock.c")], check=True)
    # With -D, the server is our own child, and strace exits with it.
    strace = ["strace", "-D", "-o", "trace", "-e", "trace=fsync,fdatasync", "-E", "LD_PRELOAD=./clock.so"]
    server = subprocess.Popen([*strace, "beanstalkd", "-l", "unix:socket", "-b", ".", "-f0"], cwd=folder)
    try:
        with socket.socket(socket.AF_UNIX) as link:
            connect(link, folder / "socket")
            before = put_jobs("control, clock right", link, folder / "trace")
            (folder / "clock-is-back").touch()
            during = put_jobs("clock an hour back", link, folder / "trace")
            (folder / "clock-is-back").unlink()
            after = put_jobs("control, clock right again", link, folder / "trace")
    finally:
        server.kill()
        server.wait()
    return during == 0 and before >= JOBS and after >= JOBS


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name:
        sys.exit(0 if reproduce(Path(name)) else 1)
