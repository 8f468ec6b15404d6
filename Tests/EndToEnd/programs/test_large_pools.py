"""The daemon reads the pool of a user's program only when it may have changed."""

import json
import os
import re
from pathlib import Path

from cluster import MakeCluster
from control import Control

SERVER = """
import os, socket
server = socket.create_server(("", int(os.environ["PORT"])))
while True:
    server.accept()[0].close()
"""


def bytes_read(pid: int) -> int:
    return int(re.search(r"rchar: (\d+)", Path(f"/proc/{pid}/io").read_text())[1])


def write_old_file(path: Path, text: str) -> None:
    path.write_text(text)
    os.utime(path, (0, 0))


def test_waits_and_faults_do_not_read_an_unchanged_pool(own_program: MakeCluster) -> None:
    cluster = own_program("mesh: {links: none}\nworker: {command: [python3, server.py]}", {"server.py": SERVER})
    cluster.do("up", 2)
    cluster.do("stop", "all")
    pool = json.dumps([{"number": number, "text": "x" * 1000} for number in range(2000)])
    for number in 1, 2:
        write_old_file(cluster.folder(number) / "transactions.json", pool)
    cluster.do("start", "all")
    cluster.wait_until_converged()

    daemon = cluster.status()["supervisor"]["pid"]
    before = bytes_read(daemon)
    cluster.do("partition", 1, 2)
    cluster.do("heal")
    cluster.wait_until_converged()
    assert bytes_read(daemon) - before < len(pool)

    # This edit keeps the file's size and modification time.
    write_old_file(cluster.folder(1) / "transactions.json", pool.replace("xx", "xy", 1))
    with Control(cluster.directory) as control:
        assert control.ask("GET", "/v1/status?sync=15")[1]["mesh"]["converged"] is False
