"""Takes typical drafts through every command, and types every piece of advice that they print."""

import re
import shlex
import subprocess

import pytest
import yaml
from drafted import HUNT, ask, draft, peers
from edited import shell
from eventually import eventually

SEED = "import socket; c = socket.create_connection(('peer1', 8000)); c.sendall(b'put sample\\n'); c.recv(9)"


def folded_peers(project):
    return peers(project, volumes=["./data#:/data"], environment={"LOG": "/data/wal.log"})


def seed_with_peers(project):
    services = peers(project, linked=False, environment={"PEERS": "peer1:8000"}, depends_on=["peer1"])
    services["peer1"] = {"build": ".", "ports": services["peer1"]["ports"]}
    return services


def gateway_with_peers(project):
    services = peers(project)
    addresses = ",".join(f"{name}:8000" for name in services)
    gateway = {"build": ".", "expose": [8000], "environment": {"PEERS": addresses}, "depends_on": list(services)}
    return {"gateway": gateway} | services


def store_with_jobs(project):
    services = peers(project, volumes=["data#:/app/db"], environment={"LOG": "db/wal.log"})
    seed = {"build": ".", "command": ["python3", "-c", SEED], "depends_on": list(services)}
    finished = {"seed": {"condition": "service_completed_successfully"}}
    return services | {"seed": seed, "web": {"build": ".", "expose": [8000], "environment": {"PEERS": "peer1:8000"}, "depends_on": finished}}


#: The commands in their order, each with the exit codes that are right for it.
COMMANDS = [
    ("config", 0),
    ("up", 0),
    ("status", 0),
    ("wait", 0),
    ("ui", 0),
    ("logs", 0),
    ("events", 0),
    ("messages", 0),
    ("record saved.html", 0),
    ("send v7", 0),
    ("wait --converged", 0),
    ("exec peer2 test -f peer.py", 0),
    ("partition peer3", 0),
    ("link peer1 peer2 --delay 1ms", 0),
    ("status", 0),
    ("heal", 0),
    ("pause peer2", 0),
    ("resume peer2", 0),
    ("kill peer2", 0),
    ("wait", 0),
    ("stop peer3", 0),
    ("status", 0),
    ("start peer3", 0),
    ("restart peer2", 0),
    ("up 4", 0),
    ("add", 0),
    ("up 3", 1),
    ("up --update", 0),
    ("bench broadcast --seconds 1", 0),
    ("bench broadcast --in-place --seconds 1", 0),
    ("export compose --image peer", 0),
    ("export kubernetes --image peer --volumes none", 0),
    ("export systemd --hosts HOSTS", 0),
    ("down --keep", 0),
    ("up", 0),
    ("down", 0),
    # The bin stays empty if the nodes store all their data in mounted folders.
    ("undelete", 0, 1),
    ("down --volumes", 0),
    ("run 5 -- true", 0),
    ("check", 4),
]

#: The verbs that need a terminal, a NAT or the built-in protocol, or that do not look at a cluster. `hunt` and `remove` have tests below.
OTHER_VERBS = "attach completions help hunt init lesson maelstrom rebind remove restore simulate top transactions version"


@pytest.fixture(
    params=[
        folded_peers,
        store_with_jobs,
        pytest.param(seed_with_peers, marks=pytest.mark.long),
        pytest.param(gateway_with_peers, marks=pytest.mark.long),
    ]
)
def drafted(request, project):
    draft(project, request.param(project))
    project.write("hunt.yaml", HUNT)
    return project


def type_command(project, line, codes):
    """Types a command, and then each command that it suggests."""
    words = [str(word) for word in project.cluster.command()]
    script = re.sub(r"\bsupervisor\b(?= )", shlex.join(words), line)
    result = subprocess.run(script, shell=True, cwd=project.cluster.directory, env=shell(), capture_output=True, text=True, timeout=90)
    assert result.returncode in codes, f"{line}\n{result.stderr}"
    for advice in suggestions(result.stderr + (result.stdout if line == "supervisor status" else "")):
        # A hunt takes a minute, and refuses the values that this test has sent.
        # Each `undelete` offers to reverse itself.
        if advice not in ("supervisor hunt", "supervisor undelete"):
            type_command(project, advice, [0])
    return result


def suggestions(printed):
    return re.findall(r": (supervisor [^;`\n]*)", printed)


def test_the_table_has_every_verb(cluster):
    verbs = set(re.findall(r"^  ([a-z]+)  +[a-z]", cluster.do("help").partition("A NODE is")[0], re.MULTILINE))
    assert verbs == {line.split()[0] for line, *_ in COMMANDS} | set(OTHER_VERBS.split())


def test_every_command_and_all_advice_work(drafted):
    roles = yaml.safe_load(drafted.cluster.do("config"))["roles"].values()
    hosts = ",".join(f"host{number}" for number in range(sum(role["nodes"] for role in roles)))
    for line, *codes in COMMANDS:
        type_command(drafted, "supervisor " + line.replace("HOSTS", hosts), codes)


def test_each_way_to_remove_a_node_works(drafted):
    drafted.say("up", 4)
    refusal = drafted.cluster.run("remove", "peer4")
    assert (refusal.returncode == 0) == ("keep_data: true" not in drafted.path("cluster.yaml").read_text())
    for advice in suggestions(refusal.stderr):
        drafted.say("up", 4)
        type_command(drafted, advice, [0])


def test_a_partitioned_node_gets_no_write(drafted):
    drafted.say("up")
    drafted.say("partition", "peer3")
    ask(drafted, 1, "put v1")
    eventually(lambda: "v1" in ask(drafted, 2, "get"), "the value has spread")
    drafted.say("restart", "peer3")
    assert "v1" not in ask(drafted, 3, "get")


def test_a_hunt_with_five_nodes_accuses_nobody(drafted):
    drafted.write("hunt.yaml", HUNT + "life: 1s\n")
    type_command(drafted, "supervisor hunt --nodes 5 --faults cut --seconds 3 --clusters 1 --seed 1", [0])


def test_a_hunt_says_where_old_data_comes_from(project):
    draft(project, folded_peers(project))
    project.write("hunt.yaml", HUNT)
    project.write("data1/wal.log", "v9\n")
    said = type_command(project, "supervisor hunt --seconds 3 --clusters 1", [4]).stderr
    assert "The nodes use data1, data2 and data3" in said
    assert not any(words in said for words in ["../data", "template", "hunt.yaml:"])
    assert project.path("data1/wal.log").read_text() == "v9\n"
