"""`up --recover` makes a new state file from the nodes' folders."""

import shutil

import pytest

from growing import type_advice
from processes import kill_and_wait

pytestmark = pytest.mark.guards_data


@pytest.mark.parametrize("loss", ["damaged", "deleted", "deleted while the nodes run"])
def test_the_advice_of_up_brings_all_nodes_back(cluster, loss):
    for step in (["up", 4], ["add", "--private"], ["remove", 2], ["send", '{"a":1}'], ["wait", "--converged"]):
        cluster.do(*step)
    if loss.endswith("run"):
        kill_and_wait(cluster.status()["supervisor"]["pid"])
    else:
        cluster.do("down", "--keep")
    if loss == "damaged":
        (cluster.directory / ".supervisor/state.json").write_text("")
    else:
        shutil.rmtree(cluster.directory / ".supervisor")
    refused = cluster.run("up")
    assert refused.returncode == 1
    taken = type_advice(cluster, refused.stderr)
    assert taken.returncode == 0 and "recovered node-5 with its data" in taken.stderr
    nodes = [(node["number"], node["public"], node["transactions"]) for node in cluster.status()["nodes"]]
    assert nodes == [(1, True, 1), (3, True, 1), (4, True, 1), (5, False, 1)]
    cluster.do("down")
    assert cluster.leftovers() == []


def test_a_copy_of_a_folder_stays_the_users(mesh):
    mesh.do("down", "--keep")
    shutil.rmtree(mesh.directory / ".supervisor")
    shutil.copytree(mesh.folder(1), mesh.folder(9))
    assert "skipped node-9" in mesh.run("up", "--recover").stderr
    mesh.do("down")
    assert mesh.leftovers() == ["node-9"]


def test_folders_keep_their_roles_and_no_job_runs_again(new_cluster):
    roles = ["  store: {nodes: 1}\n", "  seed: {job: once, command: [sh, -c, 'echo ran >> runs']}\n"]
    cluster = new_cluster("roles:\n" + "".join(roles))
    cluster.do("up")
    cluster.do("down", "--keep")
    shutil.rmtree(cluster.directory / ".supervisor")
    file = cluster.directory / "cluster.yaml"
    file.write_text(file.read_text().replace("".join(roles), "".join(reversed(roles))))
    cluster.do("up", "--recover")
    assert [node["role"] for node in cluster.status()["nodes"]] == ["store", "seed"]
    assert (cluster.folder(2) / "runs").read_text() == "ran\n"
