"""An upgrade runs no job that an earlier release has recorded as done."""

import pytest
import state_folder

pytestmark = pytest.mark.guards_data


@pytest.mark.parametrize("folder", sorted(state_folder.STATES.glob("*/jobs")), ids=lambda folder: folder.parent.name)
def test_a_job_stays_done_until_a_value_changes(cluster, folder):
    state_folder.unpack(folder, cluster)
    for text, runs in ("COLOUR=red\n", 2), ("# a comment\nCOLOUR=red\n", 2), ("COLOUR=blue\n", 4):
        (cluster.directory / ".env").write_text(text)
        cluster.do("up", "--update")
        assert len((cluster.directory / "runs").read_text().split()) == runs


@pytest.mark.parametrize("folder", sorted(state_folder.STATES.glob("*/jobs")), ids=lambda folder: folder.parent.name)
def test_a_job_stays_done_when_it_gets_job_once(cluster, folder):
    state_folder.unpack(folder, cluster)
    file = cluster.directory / "cluster.yaml"
    file.write_text(file.read_text().replace("job: true", "job: once"))
    (cluster.directory / ".env").write_text("COLOUR=blue\n")
    for verb in "up", "up --update", "restart all":
        cluster.do(*verb.split())
    assert len((cluster.directory / "runs").read_text().split()) == 2
