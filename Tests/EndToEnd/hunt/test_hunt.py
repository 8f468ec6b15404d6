"""`supervisor hunt` on programs with and without bugs."""

import json
import os
import re
import shutil
import signal
import subprocess
import textwrap
from xml.etree import ElementTree

import pytest

from cluster import REPOSITORY, SUPERVISOR, SUPPORT
from eventually import eventually
from hunted import UNKNOWN
from learner import Learner

PROGRAMS = SUPPORT / "programs"

pytestmark = pytest.mark.usefixtures("scratch")


def run(folder, *arguments, bug=""):
    command = [SUPERVISOR, *map(str, arguments)]
    return subprocess.run(command, cwd=folder, env=os.environ | {"BUG": bug}, capture_output=True, text=True, check=False)


def hunt(folder, *arguments, bug=""):
    result = run(folder, "hunt", "--json", "--clusters", 2, *arguments, bug=bug)
    assert result.stdout, result.stderr
    report = json.loads(result.stdout)
    assert result.returncode == report["broken"], result.stderr
    return report


def save(folder, *steps):
    (folder / "hunt").mkdir(exist_ok=True)
    (folder / "hunt/1.story").write_text("\n".join(["nodes 3", *steps]))


def be_patient(folder):
    """A right program has to pass on a busy machine, too."""
    path = folder / "hunt.yaml"
    path.write_text(re.sub(r"settle: \w+", "settle: 20s", path.read_text()))


@pytest.mark.timeout(300)
@pytest.mark.guards_data
def test_a_bug_is_found_shrunk_saved_and_gone_once_mended(folder):
    shutil.copytree(PROGRAMS / "register", folder, dirs_exist_ok=True)
    subprocess.run(["cc", "-pthread", "-o", "node", "node.c"], cwd=folder, check=True)
    [story] = hunt(folder, "--seed", 1, "--faults", "cut", "--junit", "result.xml", bug="1")["stories"]
    assert (story["file"], story["promise"], story["faults"]) == ("hunt/1.story", "register", 1)
    assert story["writes"] <= 10
    assert story["steps"][-1] in (folder / story["page"]).read_text()
    assert json.loads((folder / story["history"]).read_text())["faults"][0]["kind"] == "cut"
    assert ElementTree.parse(folder / "result.xml").find("testcase/failure").get("message") == story["steps"][-1]
    assert hunt(folder, "again", 1, bug="1")["broken"]
    assert not hunt(folder, "again")["broken"]


@pytest.mark.guards_data
def test_the_mend_of_the_guide_mends_the_example(folder):
    run(folder, "init", "--example", "backup")
    save(folder, "0ms tear for 1000ms on 1 COPY from leader", "50ms write v1 at follower-1")
    result = run(folder, "hunt", "again", 1, "--slow", "--times", 2)
    assert result.returncode == 1
    assert "in the middle of node-1's COPY" in result.stdout and "lacks v1, which node-1 had acknowledged" in result.stdout
    assert "/hunt/1.html#steps" in result.stderr

    blocks = re.findall(r"```python\n(.*?)```", (REPOSITORY / "docs/guide/5-find-its-bug.md").read_text(), re.S)
    wrong, right = (textwrap.indent(block, " " * 20) for block in blocks)
    (folder / "node.py").write_text((folder / "node.py").read_text().replace(wrong, right))
    be_patient(folder)
    assert not hunt(folder, "again", "--times", 2)["broken"]


def test_data_outside_the_directory_of_the_cluster_stops_the_hunt(folder):
    run(folder, "init", "--example", "backup")
    (folder.parent / "data").mkdir()
    program = folder / "node.py"
    program.write_text(program.read_text().replace('"values.txt"', '"../../data/" + os.environ["NUMBER"]'))
    with (folder / "cluster.yaml").open("a") as config:
        config.write("allow_outside: ../data\n")
    result = run(folder, "hunt")
    assert result.returncode == 4 and "a new cluster already holds the value v1" in result.stderr


def test_a_breach_is_reported_although_its_page_cannot_be_saved(folder):
    (folder / "hunt.yaml").write_text("""keep: [sh, -c, '! grep -q v77 "$HUNT_HISTORY"']\nsettle: 100ms\n""")
    (folder / "mine.story").write_text("nodes 1\n0ms write v77 at leader")
    (folder / "mine.json").write_text("mine")
    (folder / "hunt").write_text("not a folder")
    report = hunt(folder, "again", "mine.story", "--times", 1)
    assert report["broken"] and "hunt" in report["interruption"]
    assert (folder / "mine.json").read_text() == "mine"


def test_a_message_that_is_overtaken_shows_a_bug(folder):
    shutil.copytree(PROGRAMS / "commit", folder, dirs_exist_ok=True)
    save(folder, "0ms oneway node-1 node-3 for 1500ms", "1ms write v1 at node-1")
    assert hunt(folder, "again", "--times", 2, bug="1")["broken"]
    be_patient(folder)
    assert not hunt(folder, "again", "--times", 2)["broken"]


@pytest.mark.guards_data
def test_the_built_in_node_needs_no_file_and_is_not_accused(folder):
    # A verdict needs four faults, for which a busy machine takes longer.
    for seconds in 2, 10, 40:
        result = run(folder, "hunt", "--json", "--clusters", 2, "--seconds", seconds, "--seed", 2, "--faults", "kill,cut")
        if result.returncode != UNKNOWN:
            break
    assert result.returncode == 0, result.stdout + result.stderr
    report = json.loads(result.stdout)
    assert report["verdict"] == "not_broken" and report["lives"] and report["writes"]
    assert {path.name for path in folder.rglob("*")} <= {"hunt", "points.ledger"}


@pytest.mark.guards_data
def test_a_node_without_websocket_takes_writes(folder):
    (folder / "cluster.yaml").write_text("overrides: {node-2: {websocket: false}}\n")
    # Only a breach saves the history.
    (folder / "hunt.yaml").write_text("""keep: [sh, -c, '! grep -q v77 "$HUNT_HISTORY"']\nsettle: 100ms\n""")
    save(folder, "0ms write v77 at node-2")
    assert hunt(folder, "again", "--times", 1)["broken"]
    [call] = [call for call in json.loads((folder / "hunt/1.json").read_text())["calls"] if call.get("value") == "v77"]
    assert call["outcome"] == "acknowledged", call


def test_the_solution_of_the_course_misses_what_is_sent_during_a_cut(new_cluster):
    learner = Learner(new_cluster)
    (learner.cluster.directory / "hunt.yaml").write_text("settle: 1s\n")
    save(learner.cluster.directory, "0ms cut node-3 for 500ms", "1ms write v1 at node-1")
    pool = learner.cluster.pool(1)
    code, output = learner.type("supervisor hunt again --times 1")
    assert code == 1 and "v1, which node-1 had acknowledged" in output, output
    assert learner.cluster.pool(1) == pool


def test_a_command_judges_and_a_message_that_never_comes_is_named(folder):
    (folder / "hunt.yaml").write_text("""keep: [sh, -c, '! grep -o v77 "$HUNT_HISTORY"']\nsettle: 100ms\n""")
    save(folder, "0ms write v77 at node-1")
    assert "v77" in hunt(folder, "again", "--times", 1)["stories"][0]["steps"][-1]
    save(folder, "0ms hold for 1ms on 1 NOTHING")
    result = run(folder, "hunt", "again", "--times", 1)
    assert result.returncode == UNKNOWN and "one of the story's faults" in result.stderr


def test_a_wrong_request_is_named_with_the_answer_of_the_node(folder):
    (folder / "hunt.yaml").write_text("settle: 1s\nwrite: {http: PUT /nowhere/{value}}\nread: {http: GET /}\nkeep: equal\n")
    result = run(folder, "hunt")
    assert result.returncode == 4
    assert "hunt.yaml:2: even without faults, no node acknowledges a write" in result.stderr and "404" in result.stderr


@pytest.mark.parametrize(
    ("arguments", "code", "said"),
    [
        (["--faults", "kill,fire"], 2, 'unknown fault "fire"'),
        (["--slow"], 2, "only for `hunt again`"),
        (["again", 2], 2, "there is no story hunt/2.story"),
        (["again"], 4, "hunt/1.story:2: expected `write`, `read`, `cas` or a fault"),
    ],
)
def test_a_mistake_is_named(folder, arguments, code, said):
    save(folder, "0ms burn node-1")
    result = run(folder, "hunt", *arguments)
    assert result.returncode == code and said in result.stderr


@pytest.mark.parametrize(("number", "code"), [(signal.SIGINT, 130), (signal.SIGKILL, -9)])
def test_a_hunt_that_is_ended_leaves_nothing(folder, scratch, number, code):
    with subprocess.Popen([SUPERVISOR, "hunt", "--clusters", "2"], cwd=folder) as process:
        eventually(lambda: len(list(scratch.glob(f"*/mesh{folder}/node-3/node.log"))) == 2, "both clusters run")
        process.send_signal(number)
    assert process.returncode == code
