"""After random edits and verbs, `up --update` gives the cluster that a fresh start from the same files gives."""

import random
import shutil

import pytest
from edited import Project, program

pytestmark = pytest.mark.guards_data

MEMBERS = ["version", "word", "arguments", "LEVEL", "COLOUR", "conf"]


def edit(project, chance, word):
    node = f"node-{chance.randint(1, 3)}"
    lists = {"peers": {"each": word + "{{number}}", "join": ","}}
    edits = {
        "program": lambda: project.write("server.py", program(word)),
        "import": lambda: project.write("words.py", f"WORD = '{word}'\n"),
        "env": lambda: project.worker(env={"LEVEL": word}),
        "argument": lambda: project.worker(command=["python3", "-B", "../server.py", word]),
        "override": lambda: project.configure(overrides={node: {"env": {"LEVEL": word}}}),
        "no override": lambda: project.configure(overrides={}),
        "conf": lambda: project.write("templates/node/server.conf", word),
        "no conf": lambda: project.path("templates/node/server.conf").unlink(missing_ok=True),
        ".env": lambda: project.write("templates/node/.env", f"COLOUR={word}\n"),
        "list": lambda: project.configure(lists=lists),
        "policy": lambda: project.configure(restart={"limit": {"count": chance.randint(20, 90)}}),
        "base_port": lambda: project.configure(base_port=project.cluster.base_port + chance.randint(0, 2)),
    }
    kind = chance.choice(list(edits))
    edits[kind]()
    return kind


def act(project, chance):
    number = chance.randint(1, 3)
    verb = chance.choice(["up", f"restart {number}", f"restart {number} --update", f"kill {number}", "keep", "daemon", "add"])
    if verb in ("keep", "daemon"):
        project.say("down", "--keep") if verb == "keep" else project.kill_daemon()
        project.say("up")
    elif project.cluster.run(*verb.split()).returncode == 0 and verb == "add":
        project.say("remove", 4)
    project.say("wait", "--formed")
    return verb


def view(project, base_port):
    """What each node's process has found, with its port relative to the base."""
    ports = [int(port) - base_port for port in project.seen("PORT")]
    peers = [project.path(f"node-{number}/peers").read_text() for number in (1, 2, 3)]
    return list(zip(ports, peers, *map(project.seen, MEMBERS)))


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in (1, 2, 3))])
def test_an_update_equals_a_fresh_start_and_restarts_no_other_node(project, new_cluster, seed):
    chance = random.Random(seed)
    project.configure(lists={"peers": {"each": "{{number}}", "join": ","}})
    project.write("templates/node/peers.template", "{{list.peers}}")
    project.say("up")
    fresh, story = Project(new_cluster(name="fresh")), []
    for turn in range(6):
        for step in range(chance.randint(1, 4)):
            word = "w" * len(story)
            story.append(act(project, chance) if step and chance.random() < 0.5 else edit(project, chance, word))
        before, pids = view(project, project.settings["base_port"]), project.cluster.pids()
        project.say("up", "--update")
        story.append("update")

        shutil.rmtree(fresh.path("templates"))
        shutil.copytree(project.path("templates"), fresh.path("templates"))
        for name in ("server.py", "words.py"):
            fresh.write(name, project.path(name).read_text())
        fresh.configure(**project.settings | {"base_port": fresh.cluster.base_port})
        fresh.say("up")
        wanted = view(fresh, fresh.cluster.base_port)
        fresh.say("down")

        assert view(project, project.settings["base_port"]) == wanted, (turn, story)
        restarted = [old != new for old, new in zip(pids, project.cluster.pids())]
        assert restarted == [old != new for old, new in zip(before, wanted)], (turn, story)
