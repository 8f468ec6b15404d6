"""The limit on open files: used to the full, given on as it was, and told in time."""

from __future__ import annotations

import os
import resource
import subprocess
import sys
from collections.abc import Callable

from cluster import Cluster, MakeCluster
from eventually import eventually
from processes import kill_and_wait


def limited(soft: int, hard: int) -> Callable[[], None]:
    return lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def run(cluster: Cluster, soft: int, hard: int, *arguments: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        cluster.command(*arguments),
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
        preexec_fn=limited(soft, hard),
    )


def test_too_large_a_cluster_is_refused_before_anything_is_made(cluster: Cluster) -> None:
    result = run(cluster, 64, 64, "up", 60)
    assert result.returncode == 1
    assert "60 nodes need 152 open files" in result.stderr and "ulimit -n 152" in result.stderr
    assert os.listdir(cluster.directory) == ["cluster.yaml"]


def test_the_largest_that_fits_is_formed(cluster: Cluster) -> None:
    result = run(cluster, 64, 64, "up", 16)
    assert result.returncode == 0, result.stderr
    assert "17 nodes need 66 open files" in cluster.run("up", 17).stderr, "the daemon's limit counts"


def test_a_cluster_too_large_to_take_over_is_left_as_it_is_and_can_be_stopped(cluster: Cluster) -> None:
    cluster.do("up", 20)
    running = cluster.pids()
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    result = run(cluster, 64, 64, "up")
    assert result.returncode == 1 and "ulimit -n 72" in result.stderr
    cluster.do("up")
    assert cluster.pids() == running
    cluster.do("pause", 20)
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    result = run(cluster, 24, 24, "down", "--keep")
    assert (result.returncode, result.stderr) == (0, "stopped 20 nodes; kept the nodes' data for the next `supervisor up`\n")
    eventually(lambda: cluster.processes() == [], "no process is left")
    result = run(cluster, 24, 24, "down")
    assert (result.returncode, result.stderr) == (0, "no node was running; deleted the nodes' folders\n")
    assert cluster.leftovers() == []


def test_logs_need_few_open_files(cluster: Cluster) -> None:
    for number in range(1, 41):
        cluster.folder(number).mkdir()
        (cluster.folder(number) / "node.log").write_text(f"hello from {number}\n")
    result = run(cluster, 8, 8, "logs")
    assert result.returncode == 0 and result.stdout.count("hello from") == 40
    result = run(cluster, 8, 8, "logs", "-f")
    assert result.returncode == 1 and "follow the logs of 40 nodes: too many open files" in result.stderr


def test_the_soft_limit_is_raised_for_the_supervisor_and_not_for_programs(own_program: MakeCluster) -> None:
    program = "import resource, time; print(*resource.getrlimit(7), flush=True); time.sleep(1000)"
    cluster = own_program(
        f"worker: {{command: ['{sys.executable}', worker.py]}}\nhealth: {{check: none}}\nwire: off\n",
        {"worker.py": program},
    )
    result = run(cluster, 20, 200, "up", 20)
    assert result.returncode == 0, result.stderr
    log = cluster.folder(20) / "node.log"
    eventually(lambda: log.read_text() == "20 200\n", "the program sees the user's limits")
