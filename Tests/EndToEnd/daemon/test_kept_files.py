"""What `down` and `remove` delete, what they keep, and what `up` makes of a kept folder."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from cluster import SUPERVISOR, Cluster
from eventually import eventually

pytestmark = pytest.mark.guards_data


def keep_node_3(mesh: Cluster) -> None:
    """Leaves a folder with a transaction that no other node has."""
    mesh.do("partition", "1,2", 3)
    mesh.do("send", "--node", 3, '{"only":"node-3"}')
    mesh.do("remove", 3, "--keep")
    mesh.do("heal")


@pytest.mark.parametrize("is_down", [False, True], ids=["running", "after down"])
def test_up_takes_a_kept_folder_back(mesh, is_down):
    keep_node_3(mesh)
    if is_down:
        assert f"did not delete {mesh.folder(3)}: the folder belongs to a node that was removed with `remove --keep`" in mesh.down().stderr
    result = mesh.run("up", 3)
    assert result.returncode == 0 and "node-3 starts with the data that was kept" in result.stderr, result.stderr
    mesh.eventually_all_store([{"only": "node-3"}])
    mesh.do("down")
    assert mesh.leftovers() == []


def test_add_passes_a_kept_folder_and_says_why(mesh):
    keep_node_3(mesh)
    assert f"skipped {mesh.folder(3)}: the folder belongs to a node that was removed with `remove --keep`" in mesh.run("add").stderr
    mesh.do("down")
    assert mesh.pool(3) == [{"only": "node-3"}]


def test_a_copy_of_a_kept_folder_stays_the_users(mesh):
    keep_node_3(mesh)
    shutil.copytree(mesh.folder(3), mesh.folder(4))
    result = mesh.run("up", 4)
    assert result.returncode == 1 and f"{mesh.folder(4)} exists, but this cluster has no record of it" in result.stderr
    mesh.do("down")
    assert mesh.pool(3) == mesh.pool(4) == [{"only": "node-3"}]


def test_a_kept_folder_with_another_port_is_refused(mesh):
    keep_node_3(mesh)
    (mesh.folder(3) / ".env").write_text("PORT=1\n")
    result = mesh.run("up", 3)
    assert result.returncode == 1 and "already exists, and its .env has PORT=1" in result.stderr


def test_down_deletes_the_logs_that_it_made_and_no_saved_one(new_cluster):
    cluster = new_cluster("nodes: 1\nlogs: {max_size: 4KiB, keep: 1}\n")
    own = cluster.folder(1)
    own.mkdir()
    (own / "node").write_text(f'#!/bin/sh\nseq 5000\nexec "{SUPERVISOR}" node-worker\n')
    (own / "node").chmod(0o755)
    cluster.do("up")
    eventually((own / "node.log.1").exists, "the log is rotated")
    saved = [own / f"node.log.{ending}" for ending in ("20260131", "2", "01", "-1", "saved")]
    saved += [own / ".node.log.times.old", cluster.directory / ".supervisor/daemon.log.saved"]
    for path in saved:
        path.write_text("mine")
    cluster.do("down")
    assert [path.read_text() for path in saved] == ["mine"] * len(saved)
    assert not (own / "node.log").exists() and not (own / "node.log.1").exists()
    cluster.do("up")


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root to become another user")
def test_read_only_folders_do_not_stop_down():
    top = Path(tempfile.mkdtemp(dir="/tmp"))
    cluster = Cluster(top / "mesh")
    program = shutil.copy(SUPERVISOR, top)
    (top / "linked").mkdir(mode=0o555)
    subprocess.run(["chown", "-R", "65534:65534", top], check=True)
    script = """
        "$0" up 3
        for node in node-*; do
            mkdir -p $node/cache/module/locked && touch $node/cache/module/locked/file && ln -s ../../linked $node/link
            chmod 0 $node/cache/module/locked && chmod a-w $node/cache/module $node/cache $node
        done
        "$0" remove 3 && "$0" down && "$0" down --volumes"""
    try:
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        subprocess.run([*user, "sh", "-ec", script, program], cwd=cluster.directory, check=True)
        assert os.listdir(cluster.directory) == ["cluster.yaml"]
        assert (top / "linked").stat().st_mode & 0o777 == 0o555
    finally:
        cluster.close()
        shutil.rmtree(top)
