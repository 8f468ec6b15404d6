"""A user's cluster that root has run in between, as with sudo."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from cluster import SUPERVISOR
from eventually import eventually
from processes import kill_and_wait

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can be two users")

NOBODY = 65534


@pytest.fixture
def home(new_cluster):
    """A cluster in a directory of an ordinary user, beside an executable that this user may run."""
    with tempfile.TemporaryDirectory(prefix="mesh-") as directory:
        os.chmod(directory, 0o755)
        shutil.copy(SUPERVISOR, directory)
        cluster = new_cluster(name=str(Path(directory) / "mesh"))
        give(cluster.directory)
        yield cluster
        cluster.close()


def give(folder: Path) -> None:
    subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", folder], check=True)


def as_owner(cluster, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [cluster.directory.parent / "supervisor", *words],
        user=NOBODY, group=NOBODY, extra_groups=[], cwd=cluster.directory, capture_output=True, text=True, timeout=60,
    )


def files_of_root(cluster) -> list[str]:
    return sorted(str(path.relative_to(cluster.directory)) for path in cluster.directory.rglob("*") if path.lstat().st_uid == 0)


@pytest.mark.parametrize("owner_is_first", [True, False])
def test_the_owner_goes_on_after_root(home, owner_is_first):
    if owner_is_first:
        assert as_owner(home, "up", "2").returncode == 0
        home.do("add")
        home.do("restart", 1)
        assert as_owner(home, "down", "--keep").returncode == 0
    home.do("up", 3)
    home.do("add")
    home.do("send", '{"by":"root"}', "--node", 4)
    home.do("down", "--keep")
    assert files_of_root(home) == []
    assert as_owner(home, "up").returncode == 0
    assert home.pool(4) == [{"by": "root"}]
    assert as_owner(home, "down").returncode == 0
    assert home.leftovers() == []


@pytest.mark.parametrize("is_killed", [False, True])
@pytest.mark.parametrize("owner_is_first", [True, False])
def test_the_owner_is_told_what_ends_a_daemon_of_root(home, owner_is_first, is_killed):
    if owner_is_first:
        assert as_owner(home, "up", "1").returncode == as_owner(home, "down", "--keep").returncode == 0
    home.do("up", 2)
    if is_killed:
        kill_and_wait(home.status()["supervisor"]["pid"])
    for verb in ("up", "status", "down"):
        result = as_owner(home, verb)
        assert result.returncode == 1 and "it was started by root" in result.stderr
    [command] = re.findall("back to you: sudo (.*)", result.stderr)
    subprocess.run(command, shell=True, check=True)
    assert as_owner(home, "up").returncode == 0


def test_only_what_the_supervisor_and_its_nodes_made_changes_hands(home):
    with (home.directory / "cluster.yaml").open("a") as config:
        config.write("health: {check: none}\nmesh: {links: none}\n")
    home.folder(1).mkdir()
    (home.folder(1) / "node").write_text("#!/bin/sh\nexec sleep 600\n")
    (home.folder(1) / "node").chmod(0o755)
    give(home.directory)
    (home.directory / "vault").mkdir()
    for name in ("vault/key", "vault/twin", "node-1/older"):
        (home.directory / name).touch()
    clock = home.directory.parent / "clock"
    made = (home.folder(1) / "older").stat().st_mtime
    eventually(lambda: clock.touch() or clock.stat().st_mtime > made + 0.001, "the coarse clock of files has moved on")
    home.do("up", 2)
    (home.folder(1) / "newer").touch()
    (home.folder(2) / "to-folder").symlink_to("../vault")
    (home.folder(2) / "to-file").symlink_to("../vault/key")
    os.link(home.directory / "vault/twin", home.folder(2) / "twin")
    home.do("down", "--keep")
    assert files_of_root(home) == ["node-1/older", "node-2/twin", "vault", "vault/key", "vault/twin"]
