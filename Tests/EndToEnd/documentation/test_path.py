"""The numbered steps of the guide: their commands in order and word for word, and their files on a program of the reader's."""

import re
import shutil
import sys
import textwrap
from pathlib import Path
from xml.etree import ElementTree

import pytest

from cluster import REPOSITORY, SUPPORT
from console_blocks import blocks, examples, matches
from eventually import eventually
from examples import ENVIRONMENT
from plugin_path import PLUGIN_VARIABLES

GUIDE = REPOSITORY / "docs/guide"
MESH, PROGRAM, SEE, BREAK, FIND, TESTS = sorted(GUIDE.glob("[0-9]-*.md"))
ROLES = GUIDE / "roles-and-ports.md"
CLIENT = '#!/bin/bash -e\nexec 3<>"/dev/tcp/${1/://}"\necho "${@:2}" >&3\nhead -n 1 <&3\n'
JSON_CLIENT = """import json, socket, sys

server = socket.create_connection((sys.argv[1], int(sys.argv[2]))).makefile("rw")
for request in map(json.loads, sys.stdin):
    is_write = request["kind"] == "write"
    print(f"add {request['value']}" if is_write else "list", file=server, flush=True)
    words = server.readline().split()
    print(json.dumps({"outcome": "acknowledged", "values": [] if is_write else words}), flush=True)
"""


@pytest.fixture
def follow(type_command):
    """Returns a function that types commands, and compares their output with what the page shows."""

    def prints(command, shown):
        printed = type_command(command, code=int("\nsupervisor: " in shown))
        # Only a terminal is told the page's address, because it contains a key.
        assert matches(printed, re.sub(r"watch it: .*\n", "", shown)), f"{command}: {printed}"
        return True

    def run(session):
        for command, shown in session:
            if command.startswith(("supervisor messages", "curl -s localhost")):
                # A copy may still be under way.
                eventually(lambda: prints(command, shown), command)
            else:
                prints(command, shown)

    return run


@pytest.mark.parametrize("page", [REPOSITORY / "README.md", MESH, ROLES, GUIDE / "deploying.md"], ids=lambda page: page.name)
def test_a_page_that_begins_in_an_empty_folder(follow, page):
    follow(examples(page))


def test_the_readme_quotes_cluster_yaml_and_raising_its_nodes_grows_the_mesh(cluster, type_command):
    (shown,) = blocks(REPOSITORY / "README.md", "yaml")
    whole = (REPOSITORY / "cluster.yaml").read_text()
    assert [line for line in shown.splitlines() if line not in whole] == []
    shutil.copytree(REPOSITORY / "templates", cluster.directory / "templates")
    for nodes in 3, 4:
        (cluster.directory / "cluster.yaml").write_text(shown.replace("nodes: 3", f"nodes: {nodes}"))
        assert f"formed a mesh of {nodes} nodes" in type_command("supervisor up")


@pytest.mark.timeout(300)
@pytest.mark.long
def test_the_example_is_run_seen_broken_mended_and_tested(cluster, follow, monkeypatch):
    def replace(name, old, new):
        file = cluster.directory / name
        assert old in file.read_text()
        file.write_text(file.read_text().replace(old, new))

    follow([*examples(PROGRAM), *examples(SEE), *examples(BREAK)])

    search, again = examples(FIND)
    follow([search])
    assert (cluster.directory / "hunt/1.html").exists()
    replace("node.py", *(textwrap.indent(code, " " * 20) for code in blocks(FIND, "python")))
    replace("hunt.yaml", "settle: 1s", "settle: 20s")  # the mended program has to pass on a busy machine too
    follow([again])

    for name, language in {"test_backup.py": "python", "backup_test.go": "go", "backup.test.mjs": "js"}.items():
        (cluster.directory / name).write_text(*blocks(TESTS, language))
    path = f"{Path(sys.executable).parent}:{ENVIRONMENT['PATH']}"
    # Without cgo, the Go test is a static program.
    for name, value in (PLUGIN_VARIABLES | {"PATH": path, "CGO_ENABLED": "0"}).items():
        monkeypatch.setitem(ENVIRONMENT, name, value)
    follow(examples(TESTS))
    assert ElementTree.parse(cluster.directory / "hunt.xml").find("testcase").get("name") == "hunt/1.story"


def test_each_fault_of_the_table_can_be_made(type_command):
    faults = re.findall(r"`((?:kill|pause|resume|partition|link) [^`]+)`", BREAK.read_text())
    assert faults
    type_command("supervisor init --example backup && supervisor up")
    for fault in faults:
        type_command(f"supervisor {fault}")
        if fault.startswith("kill"):
            type_command("supervisor up")


@pytest.mark.parametrize(
    ("hosts", "form"), [("shared", "http"), ("shared", "line"), ("shared", "client"), ("separate", "http"), ("separate", "command")]
)
@pytest.mark.long
def test_the_files_of_the_guide_show_a_bug_in_the_readers_program(cluster, type_command, hosts, form):
    shared, health = blocks(PROGRAM, "yaml")
    _, separate = blocks(ROLES, "yaml")
    (requests,) = (text for text in blocks(FIND, "yaml") if text.startswith((f"write: {{{form}:", f"{form}:")))
    files = {
        "cluster.yaml": {"shared": shared, "separate": separate}[hosts] + health,
        "hunt.yaml": requests if "settle:" in requests else requests + "settle: 1s\n",
        "client": CLIENT,
        "client.py": JSON_CLIENT,
        "cut.story": "nodes 3\n0ms cut node-3 for 2s\n300ms write v1 at node-1\n",
    }
    for name, text in files.items():
        (cluster.directory / name).write_text(text)
    (cluster.directory / "client").chmod(0o755)
    shutil.copy(SUPPORT / "programs/readers_server.py", cluster.directory / "server.py")
    printed = type_command("supervisor hunt again cut.story --times 1", code=1)
    assert re.search(r"node-3 (lacks|answers a read with .*, although) v1", printed), printed
