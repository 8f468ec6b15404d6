"""The tools pass over jobs, and know that a node may work outside its own folder."""

import json
import subprocess

import pytest
from cluster import REPOSITORY, SUPERVISOR

#: The example's peer, with a file for each node in their shared directory.
PEER = (REPOSITORY / "Examples/tracker/peer.py").read_text().replace('"values.txt"', 'f"{sys.argv[4]}.txt"')


@pytest.fixture
def swarm(shop):
    """node-1 is a job that makes the files of the peers, node-3 and node-4."""
    shop.write("tracker.py", (REPOSITORY / "Examples/tracker/tracker.py").read_text())
    shop.write("peer.py", PEER)
    shop.write("hunt.yaml", (REPOSITORY / "Examples/tracker/hunt.yaml").read_text() + "settle: 3s\n")
    migrate = {"job": "always", "command": "touch node-3.txt node-4.txt"}
    tracker = {"command": "python3 tracker.py {{port}}", "after": "migrate"}
    peer = {"nodes": 2, "command": "python3 peer.py {{host}} {{port}} {{list.trackers}} {{name}}", "after": "tracker"}
    lists = {"trackers": {"role": "tracker", "each": "{{host}}:{{port}}", "join": ","}}
    shop.configure(hosts="shared", lists=lists, roles={"migrate": migrate, "tracker": tracker, "peer": peer})
    return shop


def again(swarm, *steps, options=()):
    swarm.write("hunt/1.story", "\n".join(["nodes 4", *steps, ""]))
    return swarm.cluster.run("hunt", "again", 1, "--times", 1, *options, timeout=120)


def test_faults_of_all_nodes_pass_over_a_job(swarm):
    swarm.write("old.py", PEER)
    old = "peer: python3 old.py {{host}} {{port}} {{list.trackers}} {{name}}"
    steps = "0ms cut tracker for 500ms", "10ms write v1 at peer and wait", "600ms upgrade node-3", "700ms kill for 10ms", "800ms join"
    result = again(swarm, *steps, options=["--from", old, "--json"])
    assert json.loads(result.stdout)["verdict"] == "not_broken", result.stderr
    assert not swarm.path("node-3.txt").exists()


@pytest.mark.parametrize("kind", ["once", "always"])
def test_each_life_of_a_hunt_has_the_work_of_a_job(swarm, kind):
    roles = swarm.settings["roles"]
    roles["migrate"] |= {"job": kind, "command": "touch node-3.txt node-4.txt && echo 1 > schema"}
    roles["tracker"]["command"] = "test -s schema && exec " + roles["tracker"]["command"]
    swarm.configure(roles=roles)
    swarm.write("hunt/1.story", "nodes 4\n10ms write v1 at peer and wait\n")
    result = swarm.cluster.run("hunt", "again", 1, "--times", 3, "--clusters", 1, "--json", timeout=120)
    assert json.loads(result.stdout)["verdict"] == "not_broken", result.stderr


def test_a_finding_has_the_roles_and_the_files_of_the_directory(swarm):
    swarm.write("peer.py", PEER.replace("os.fsync(file.fileno())", "pass"))
    result = again(swarm, "100ms write v1 at peer and wait", "200ms power peer for 10ms")
    assert "the power of peer-1 and peer-2 fails" in result.stdout, result.stderr
    assert "which peer-2 had" in result.stdout
    # The page's script puts the labels in when it is opened.
    assert all(text in swarm.path("hunt/1.html").read_text() for text in ["which node-4 (peer) had", '"label":"peer-2"'])
    assert sorted(path.name for path in swarm.path("hunt/1.nodes/node-2.directory").iterdir()) == ["node-3.txt", "node-4.txt"]


def test_a_hunt_refuses_what_it_cannot_do(swarm):
    assert "1.story:2: node-1 (migrate) is a job" in again(swarm, "0ms kill node-1 for 1s").stderr
    assert "is a job" in swarm.say("hunt", "--faults", "join:migrate", code=2)
    assert "the fault `wipe` is not possible: it empties a node's own folder" in again(swarm, "0ms wipe peer").stderr


def test_values_pass_over_a_job(swarm):
    swarm.say("up")
    assert "node-1 (migrate) is a job" in swarm.say("send", "--node", "migrate", code=2)
    assert "node-1" not in swarm.cluster.do("send", "--trace")
    swarm.say("wait", "--converged")
    assert "node-1" not in swarm.cluster.do("bench", "broadcast", "--seconds", 1, "--json")


@pytest.mark.guards_data
@pytest.mark.parametrize("is_absolute", [False, True])
def test_a_directory_around_the_cluster_is_copied(shop, is_absolute):
    worker = {"directory": str(shop.path("")) if is_absolute else "..", "command": "echo new > data; exec python3 service.py"}
    shop.write("deploy/cluster.yaml", json.dumps(shop.settings | {"nodes": 1, "worker": worker}))
    shop.write("data", "old")
    command = [SUPERVISOR, "-C", shop.path("deploy"), "run", "--", "sh", "-c", "cat $SUPERVISOR_CLUSTER/../data"]
    assert subprocess.check_output(command, text=True, timeout=60) == "new\n"
    assert shop.path("data").read_text() == "old"
