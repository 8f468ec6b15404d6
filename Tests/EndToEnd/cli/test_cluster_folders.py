"""Where users stand, and what they do to the folders of a cluster with their own tools."""

from __future__ import annotations

import os
import re
import select
import shutil
import signal
import subprocess
import sys

import pytest

from cluster import SUPERVISOR
from eventually import eventually
from processes import kill_and_wait

PROGRAM = "#!/bin/sh\nexec sleep 600\n"


@pytest.fixture
def own(new_cluster):
    """A node-1 of the user's own, beside a cluster.yaml that names no program."""
    cluster = new_cluster("health: {check: none}\nmesh: {links: none}")
    cluster.folder(1).mkdir()
    (cluster.folder(1) / "node").write_text(PROGRAM)
    (cluster.folder(1) / "node").chmod(0o755)
    return cluster


def run_in(folder, *words):
    return subprocess.run([SUPERVISOR, *words], cwd=folder, capture_output=True, text=True)


def clone(cluster, number):
    shutil.copytree(cluster.folder(1), cluster.folder(number))
    (cluster.folder(number) / ".env").write_text(f"PORT={cluster.port(number)}\n")


def test_the_cluster_is_found_from_a_node_and_from_above(own):
    for folder in (own.folder(1), own.directory.parent):
        up = run_in(folder, "up")
        assert f"using the cluster in {own.directory}\n" in up.stderr and "running `./node`" in up.stderr
        assert len(own.pids()) == 3
        assert run_in(folder, "down").returncode == 0


def test_a_directory_that_is_named_is_not_searched_downwards(own):
    own.do("up")
    assert run_in("/", "-C", own.directory.parent, "down").returncode == 3


@pytest.mark.guards_data
def test_each_clone_gets_its_own_copy_of_linked_data(own):
    (own.directory / "store").write_text("mine")
    (own.folder(1) / "state.db").symlink_to("../store")
    own.do("up", 2)
    assert not (own.folder(2) / "state.db").is_symlink() and (own.folder(2) / "state.db").read_text() == "mine"


@pytest.mark.guards_data
def test_up_makes_the_deleted_node_and_leaves_a_moved_one_alone(mesh):
    mesh.do("up", 5)
    mesh.do("remove", 2)
    mesh.folder(3).rename(mesh.directory / "aside")
    shutil.rmtree(mesh.folder(4))
    mesh.do("up")
    (mesh.directory / "aside").rename(mesh.folder(3))
    assert [node["number"] for node in mesh.status()["nodes"]] == [1, 3, 4, 5]


def test_of_two_clusters_below_none_is_chosen(own):
    shutil.copytree(own.directory, own.directory.parent / "other")
    own.do("up")
    assert run_in(own.directory.parent, "down").returncode == 3
    assert "Did you mean the clusters in mesh/ and other/?" in run_in(own.directory.parent, "config").stderr


def test_what_lies_about_unused_is_named(cluster):
    (cluster.directory / "index.js").touch()
    assert "the built-in program, not `node index.js`" in cluster.run("up", 1).stderr
    (cluster.directory / "cluster.yaml").rename(cluster.directory / "cluster.yml")
    assert "mv cluster.yml cluster.yaml" in cluster.run("config").stderr


@pytest.mark.guards_data
def test_clones_keep_links_empty_folders_and_modes(own):
    original, copy = own.folder(1), own.folder(2)
    (original / "data").mkdir(0o700)
    (original / "bin").mkdir()
    links = {"bin/run": "../node", "bin/sh": "/bin/sh", "dangling": "nowhere", "loop": "."}
    for path, target in {**links, "bin/data": original / "data"}.items():
        (original / path).symlink_to(target)
    for name, mode in [("key", 0o400), ("shared", 0o666)]:
        (original / name).touch()
        (original / name).chmod(mode)
    own.do("up", 2)
    assert {path: os.readlink(copy / path) for path in links} == links
    assert (copy / "bin/data").resolve() == copy / "data"
    assert [(copy / name).stat().st_mode & 0o777 for name in ("data", "key", "shared")] == [0o700, 0o400, 0o666]


@pytest.mark.guards_data
def test_clones_made_by_hand_run_follow_node_1_and_stay(own):
    for number in (2, 3, 4):
        clone(own, number)
    own.do("up")
    assert len(own.pids()) == 4
    own.do("down")
    assert sorted(own.leftovers()) == ["node-1", "node-2", "node-3", "node-4"]
    (own.folder(1) / "node").write_text(PROGRAM + "# mended\n")
    assert "with your changes to `node`" in own.run("up").stderr
    assert (own.folder(4) / "node").read_text().endswith("# mended\n")


@pytest.mark.parametrize(("file", "reason"), [("node", "the two folders differ in the file `node`"), (".env", "its .env has PORT=1")])
def test_a_folder_that_is_no_true_clone_is_refused_with_the_reason(own, file, reason):
    clone(own, 2)
    (own.folder(2) / file).write_text("PORT=1")
    up = own.run("up")
    assert up.returncode == 1 and f"node-2 is not a copy of node-1, so `up` cannot use that folder: {reason}" in up.stderr
    assert (own.folder(2) / file).read_text() == "PORT=1"


def test_a_node_without_a_folder_stops_and_the_next_up_makes_it(mesh):
    mesh.do("up", 5)
    mesh.do("stop", 4)

    def delete(number):
        # A running node puts its transactions.json back, which can make one attempt fail.
        eventually(lambda: subprocess.run(["rm", "-rf", mesh.folder(number)]).returncode == 0, f"node-{number} is deleted")

    delete(2)
    eventually(lambda: len(mesh.pids()) == 4, "node-2 is gone")
    for number in (4, 5):
        delete(number)
    assert "10 of 10 links" in mesh.do("up")


def test_a_deleted_cluster_ends(own):
    own.do("up")
    processes = [os.pidfd_open(pid) for pid in [*own.pids(), own.wire_process(), own.status()["supervisor"]["pid"]]]
    # The daemon is paused, because a state file that it writes during the deletion makes rm fail.
    signal.pidfd_send_signal(processes[-1], signal.SIGSTOP)
    try:
        subprocess.run(["rm", "-rf", own.directory], check=True)
    finally:
        signal.pidfd_send_signal(processes[-1], signal.SIGCONT)
    for process in processes:
        assert select.select([process], [], [], 20)[0]
        os.close(process)


@pytest.mark.parametrize("also", ["", ".supervisor"])
def test_up_makes_what_git_clean_has_deleted(own, also):
    (own.directory / ".gitignore").write_text(".env\n*.log\n")
    subprocess.run("git init -q && git add -A", shell=True, cwd=own.directory, check=True)
    own.do("up")
    subprocess.run(["git", "clean", "-fdq"], cwd=own.directory, check=True)
    if also:
        subprocess.run(["git", "clean", "-fdxq", also], cwd=own.directory, check=True)
        eventually(lambda: not own.processes(), "the cluster has ended")
    own.do("up")
    assert (own.folder(3) / "node").read_text() == PROGRAM


def test_the_command_for_nodes_without_daemon_and_folder_frees_their_ports(mesh):
    kill_and_wait(mesh.status()["supervisor"]["pid"])
    subprocess.run("rm -rf node-* .supervisor", shell=True, cwd=mesh.directory, check=True)
    [command] = re.findall("`(.*)`", mesh.run("up").stderr)
    subprocess.run(command, shell=True, check=True)
    eventually(lambda: mesh.run("up").returncode == 0, "the ports are free")


def test_a_program_gets_its_own_node_id_and_what_is_typed(own_program):
    program = "import os\nwhile True: print(os.environ['NODE_ID'], 'heard', input(), flush=True)"
    worker = f"worker: {{command: ['{sys.executable}', node.py], stdin: true, env: {{NODE_ID: '{{{{number}}}}'}}}}"
    cluster = own_program(f"health: {{check: none}}\nmesh: {{links: none}}\n{worker}", {"node.py": program})
    cluster.do("up", 2)
    for word in ("one", "two"):
        with subprocess.Popen(cluster.command("attach", 2), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as attach:
            print(word, file=attach.stdin, flush=True)
            assert f"node-2 | 2 heard {word}\n" in attach.stdout
    assert cluster.restarts() == 0


def test_attach_names_the_setting_that_it_needs(mesh):
    result = mesh.run("attach", 1)
    assert result.returncode == 1 and "stdin: true" in result.stderr
