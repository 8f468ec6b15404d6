"""What the tests of a growing and shrinking mesh share."""

import os
import re
import subprocess
import threading
from contextlib import contextmanager

from cluster import SUPERVISOR
from control import Control
from transactions import pool_text


def orders(*bounds):
    return [{"order": number} for number in range(*bounds)]


def fill(cluster, pools):
    """Restarts some nodes, each with its list of transactions."""
    cluster.do("stop", *pools)
    for number, transactions in pools.items():
        (cluster.folder(number) / "transactions.json").write_text(pool_text(transactions))
    cluster.do("start", *pools)


def type_advice(cluster, output):
    """Runs the last command in the output of a verb, in a shell."""
    command = re.findall(r"(?:^|: )(supervisor .*)$", output, re.MULTILINE)[-1]
    environment = os.environ | {"PATH": f"{SUPERVISOR.parent}:{os.environ['PATH']}"}
    return subprocess.run(command, shell=True, cwd=cluster.directory, env=environment, capture_output=True, text=True)


@contextmanager
def steady_writes(cluster, nodes):
    """Writes to all these nodes at once, whether they exist or not. Yields the list of acknowledged values."""
    acknowledged, over = [], threading.Event()

    def write(node):
        with Control(cluster.directory) as control:
            count = 0
            while not over.wait(0.001):
                count += 1
                status, _ = control.ask("POST", f"/v1/transactions?node=node-{node}", f'{{"write":"{node}.{count}"}}')
                if status < 300:
                    acknowledged.append(f"{node}.{count}")

    writers = [threading.Thread(target=write, args=[node]) for node in nodes]
    for writer in writers:
        writer.start()
    try:
        yield acknowledged
    finally:
        over.set()
        for writer in writers:
            writer.join()


def assert_each_once(pool, acknowledged):
    stored = [data["write"] for data in pool]
    assert acknowledged and len(stored) == len(set(stored))
    assert set(acknowledged) - set(stored) == set()
