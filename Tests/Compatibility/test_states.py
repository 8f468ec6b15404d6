"""`status`, `up` and `down` open the folders that earlier releases have left."""

import json
import subprocess

import pytest

import state_folder
from cluster import SUPERVISOR
from transcript import matches

pytestmark = pytest.mark.guards_data

NO_CLUSTER = 3
FOLDERS = sorted(path.with_suffix("") for path in state_folder.STATES.glob("*/*.json"))


def each_of(folders):
    return pytest.mark.parametrize("folder", folders, ids=lambda folder: f"{folder.parent.name}/{folder.name}")


@pytest.fixture(autouse=True)
def recorded(folder, cluster):
    """Unpacks the folder, and returns what its release found in it."""
    state_folder.unpack(folder, cluster)
    return json.loads(folder.with_suffix(".json").read_text())


@pytest.fixture
def survivors(recorded, cluster):
    """Live nodes in place of the recorded processes, by number."""
    processes = {}

    def start(node):
        settings = {
            "NODE_ID": node["name"],
            "PUBLIC": json.dumps(not node["private"]),
            "SUPERVISOR_NODE": cluster.directory / ".supervisor" / node["name"],
            "SUPERVISOR_SOCKET": cluster.directory / ".supervisor/control.sock",
            "SUPERVISOR_FAULTS": "wait",
        }
        number = node["number"]
        worker = SUPERVISOR.with_name("node-worker")
        processes[number] = subprocess.Popen([worker], cwd=cluster.folder(number), env=settings, process_group=0)
        return processes[number].pid

    state_folder.revive(cluster, start)
    assert processes
    yield processes
    for process in processes.values():
        process.kill()
        process.wait()


def assert_up_finds(recorded, cluster):
    cluster.do("up", "--no-wait")  # a partitioned mesh does not form
    cluster.do("wait", "--node", "all")
    found = state_folder.summary(cluster)
    assert matches(recorded, found), found


def assert_down_clears(cluster):
    cluster.do("down")
    assert cluster.leftovers() == []


@each_of(FOLDERS)
class TestAfterReboot:
    def test_status_lists_the_nodes(self, recorded, cluster):
        result = cluster.run("status", "--json")
        assert result.returncode == NO_CLUSTER, result.stderr
        nodes = json.loads(result.stdout)["nodes"]
        assert [(node["name"], node["pid"]) for node in nodes] == [(node["name"], None) for node in recorded["nodes"]]

    def test_up_finds_everything(self, recorded, cluster):
        assert_up_finds(recorded, cluster)
        cluster.do("down", "--keep")  # so that the next `down` reads the state that this build has written
        assert_down_clears(cluster)

    def test_down_deletes_the_folders(self, cluster):
        assert_down_clears(cluster)


@each_of([folder for folder in FOLDERS if folder.name != "stopped"])
class TestWhileNodesRun:
    def test_status_shows_them(self, cluster, survivors):
        result = cluster.run("status", "--json")
        assert result.returncode == NO_CLUSTER, result.stderr
        nodes = json.loads(result.stdout)["nodes"]
        assert [node["pid"] for node in nodes if node["pid"]] == [process.pid for process in survivors.values()]

    def test_up_refuses_until_they_are_stopped(self, recorded, cluster, survivors):
        state = cluster.directory / ".supervisor/state.json"
        before = state.read_text()
        result = cluster.run("up")
        assert result.returncode == 1, result.stderr
        assert "down --keep && supervisor" in result.stderr
        assert state.read_text() == before
        assert {process.poll() for process in survivors.values()} == {None}

        cluster.do("down", "--keep")
        assert None not in [process.poll() for process in survivors.values()]
        cluster.do("up")
        assert [(node["name"], node["public"]) for node in cluster.status()["nodes"]] == [
            (node["name"], node["public"]) for node in recorded["nodes"]
        ]
        # `down --keep` ends a partition, so the other nodes catch up with the largest pool.
        cluster.eventually_all_store(max((node["pool"] for node in recorded["nodes"]), key=len))
        assert_down_clears(cluster)

    def test_down_stops_them(self, cluster, survivors):
        assert_down_clears(cluster)
        assert None not in [process.poll() for process in survivors.values()]
