"""What is the user's stays the user's, and what is the cluster's stays the cluster's, wherever its directory goes."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from cluster import SUPERVISOR, Cluster
from processes import kill_and_wait

pytestmark = pytest.mark.guards_data

#: Finds a cluster that was moved or copied, by the name of its folder and the original.
MovedTo = Callable[[str, Cluster], Cluster]


@pytest.fixture
def moved_to(tmp_path: Path) -> Iterator[MovedTo]:
    """Finds clusters in their new folders, with the configuration that is there, and ends them after the test."""
    clusters: list[Cluster] = []

    def find(name: str, original: Cluster) -> Cluster:
        config = (tmp_path / name / "cluster.yaml").read_text()
        clusters.append(Cluster(tmp_path / name, base_port=original.base_port))
        (tmp_path / name / "cluster.yaml").write_text(config)
        return clusters[-1]

    yield find
    for cluster in clusters:
        cluster.close()


def replace(folder: Path, aside: Path) -> None:
    """Puts an empty folder in a folder's place; with the same inode, where the file system gives it out again."""
    inode = folder.stat().st_ino
    shutil.rmtree(folder)
    for attempt in range(100):
        folder.mkdir()
        if folder.stat().st_ino == inode:
            return
        folder.rename(aside / f"other-{attempt}")
    folder.mkdir()


class TestFolders:
    @pytest.mark.parametrize("verb", [["down"], ["remove", "2"]], ids=["down", "remove"])
    def test_a_folder_in_a_nodes_place_is_left(self, mesh: Cluster, tmp_path: Path, verb: list[str]) -> None:
        mesh.do("stop", "2")
        replace(mesh.folder(2), tmp_path)
        (mesh.folder(2) / "thesis").write_text("mine")
        result = mesh.run(*verb)
        assert str(mesh.folder(2)) in result.stdout + result.stderr
        assert (mesh.folder(2) / "thesis").read_text() == "mine"

    def test_no_node_is_started_in_a_folder_in_its_place(self, mesh: Cluster, tmp_path: Path) -> None:
        mesh.do("stop", "2")
        shutil.rmtree(mesh.folder(2))
        mesh.folder(2).mkdir()
        mine = {"transactions.json": '[{"mine": 1}]', ".env": "PORT=1\n"}
        for name, text in mine.items():
            (mesh.folder(2) / name).write_text(text)
        result = mesh.run("start", "2")
        assert result.returncode == 1
        assert f"{mesh.folder(2)} is not the folder that the supervisor made" in result.stderr
        assert {path.name: path.read_text() for path in mesh.folder(2).iterdir()} == mine
        assert mesh.node(2)["state"] == "failed"
        assert f"did not delete {mesh.folder(2)}" in mesh.run("down").stderr

    def test_copies_of_a_nodes_folder_are_left(self, mesh: Cluster, tmp_path: Path) -> None:
        shutil.copytree(mesh.folder(2), mesh.folder(4))
        shutil.copytree(mesh.folder(2), tmp_path / "homework")
        assert f"did not delete {mesh.folder(4)}" in mesh.run("down").stderr
        assert mesh.folder(4).is_dir() and (tmp_path / "homework").is_dir()
        assert not mesh.folder(2).exists()

    def test_names_that_are_not_utf8_are_deleted_with_the_folder(self, mesh: Cluster) -> None:
        Path(os.fsdecode(bytes(mesh.folder(1)) + b"/caf\xe9")).touch()
        mesh.do("down")
        assert mesh.leftovers() == []


class TestDirectory:
    def test_a_restored_backup_goes_on(self, mesh: Cluster, tmp_path: Path) -> None:
        mesh.do("send", '{"kept": true}')
        mesh.wait_until_converged()
        mesh.do("down", "--keep")
        # Every file is another one now, as after a restored backup.
        shutil.copytree(mesh.directory, tmp_path / "backup", symlinks=True)
        shutil.rmtree(mesh.directory)
        shutil.copytree(tmp_path / "backup", mesh.directory, symlinks=True)
        mesh.do("up")
        assert [len(mesh.pool(number)) for number in (1, 2, 3)] == [1, 1, 1]
        mesh.do("down")
        assert mesh.leftovers() == []

    def test_a_copy_of_a_running_cluster_has_no_part_in_it(self, mesh: Cluster, tmp_path: Path, moved_to: MovedTo) -> None:
        running = mesh.pids()
        subprocess.run(["cp", "-a", mesh.directory, tmp_path / "copy"], check=True)
        copy = moved_to("copy", mesh)
        status = copy.run("status")
        assert status.returncode == 3 and "no cluster is running" in status.stderr and "killed" not in status.stderr
        assert f"is taken by pid {running[0]}" in copy.run("up").stderr
        copy.do("down")
        assert copy.leftovers() == []
        assert mesh.pids() == running

    def test_a_cluster_that_was_moved_without_its_daemon_goes_on(
        self, mesh: Cluster, tmp_path: Path, moved_to: MovedTo
    ) -> None:
        before = mesh.pids()
        kill_and_wait(mesh.status()["supervisor"]["pid"])
        mesh.directory.rename(tmp_path / "moved")
        moved = moved_to("moved", mesh)
        moved.do("up")
        moved.wait_until_converged()
        assert not set(moved.pids()) & set(before), "their environment named the old place"
        moved.do("down")
        assert moved.leftovers() == []

    def test_it_may_be_moved_while_it_runs(self, mesh: Cluster, tmp_path: Path, moved_to: MovedTo) -> None:
        mesh.directory.rename(tmp_path / "moved")
        mesh.directory.mkdir()
        moved = moved_to("moved", mesh)
        moved.do("kill", "1")
        moved.wait_until_converged()
        moved.do("up", 4)
        moved.do("down", "--keep")
        moved.do("up")
        moved.wait_until_converged()
        moved.do("down")
        assert moved.leftovers() == []
        assert list(mesh.directory.iterdir()) == [], "nothing is written where it was"

    def test_it_may_be_moved_to_where_no_socket_could_be(self, mesh: Cluster, tmp_path: Path, moved_to: MovedTo) -> None:
        deep = "/".join(["a-folder-with-a-long-name"] * 5)
        (tmp_path / deep).parent.mkdir(parents=True)
        mesh.directory.rename(tmp_path / deep)
        moved = moved_to(deep, mesh)
        assert len(moved.status()["nodes"]) == 3
        moved.do("down")
        assert moved.leftovers() == []

    def test_a_name_that_is_not_utf8_is_explained(self, tmp_path: Path) -> None:
        directory = os.fsdecode(bytes(tmp_path) + b"/caf\xe9")
        os.mkdir(directory)
        for arguments, folder in ([], directory), (["-C", directory], tmp_path):
            result = subprocess.run([SUPERVISOR, *arguments, "up"], cwd=folder, capture_output=True, check=False)
            assert result.returncode == 1
            assert b"is not UTF-8" in result.stderr and b"Rename it" in result.stderr

    def test_a_configuration_whose_name_is_not_utf8_is_explained(self, cluster: Cluster) -> None:
        result = subprocess.run(cluster.command("--file", "caf\udce9.yaml", "up"), capture_output=True, check=False)
        assert result.returncode == 1 and b"the name of the file" in result.stderr and b"is not UTF-8" in result.stderr

    @pytest.mark.parametrize("option", ["--directory", "--file"])
    def test_an_empty_path_is_wrong_usage(self, cluster: Cluster, option: str) -> None:
        result = cluster.run(option, "", "up")
        assert result.returncode == 2 and f'{option} takes the path of a ' in result.stderr
