"""An upgrade runs no job that an earlier release has recorded as done."""

import pytest
import state_folder

pytestmark = pytest.mark.guards_data


@pytest.mark.parametrize("folder", sorted(state_folder.STATES.glob("*/jobs")), ids=lambda folder: folder.parent.name)
def test_job_true_is_refused_and_down_still_works(cluster, folder):
    state_folder.unpack(folder, cluster)
    assert cluster.run("up").returncode == 4
    cluster.do("down")
    assert cluster.leftovers() == []
    file = cluster.directory / "cluster.yaml"
    file.write_text(file.read_text().replace("job: true", "job: once"))
    assert "supervisor start guessed" in cluster.run("up").stderr
    assert len((cluster.directory / "runs").read_text().split()) == 2


@pytest.mark.parametrize("folder", sorted(state_folder.STATES.glob("*/jobs")), ids=lambda folder: folder.parent.name)
def test_a_job_stays_done_when_it_gets_job_once(cluster, folder):
    state_folder.unpack(folder, cluster)
    file = cluster.directory / "cluster.yaml"
    file.write_text(file.read_text().replace("job: true", "job: once"))
    (cluster.directory / ".env").write_text("COLOUR=blue\n")
    for verb in "up", "up --update", "restart all":
        cluster.do(*verb.split())
    assert not any(node.get("pending") or node.get("edited") for node in cluster.status()["nodes"])
    assert len((cluster.directory / "runs").read_text().split()) == 2
