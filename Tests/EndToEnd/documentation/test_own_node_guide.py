"""What docs/guide/your-own-node.md says in its prose, besides the sessions that test_markdown_pages.py replays."""

from __future__ import annotations

import json
import re
import shlex

import pytest

from cluster import REPOSITORY
from examples import ENVIRONMENT, require

GUIDE = (REPOSITORY / "docs/guide/your-own-node.md").read_text()


@pytest.fixture
def lab(cluster, monkeypatch):
    """The reader's directory, with the guide's program in node-1."""
    require("node")
    monkeypatch.setenv("NODE_PATH", ENVIRONMENT["NODE_PATH"])
    (cluster.directory / "cluster.yaml").unlink()
    cluster.folder(1).mkdir()
    files = {
        "index.js": re.search(r"```js\n(.*?)```", GUIDE, flags=re.DOTALL)[1],
        ".env": f"PORT={cluster.port(1)}\n",
        "known-peers.json": json.dumps([cluster.address(1), cluster.address(3)]),
        "transactions.json": "[]",
    }
    for name, text in files.items():
        (cluster.folder(1) / name).write_text(text)
    return cluster


def test_the_program_gets_no_warning_for_an_early_dial(lab):
    program = lab.folder(1) / "index.js"
    late = f"if (process.env.PORT == {lab.port(3)}) require('child_process').execSync('sleep 1');\n"
    program.write_text(late + program.read_text())
    lines = lab.run("up", 3).stderr.splitlines()
    assert [line.split()[0] for line in lines] == ["running", "formed"]
    assert "the wire held the call" in lab.do("events")


def test_without_the_line_that_catches_up_the_wait_times_out(lab):
    lab.do("up", 3)
    for text in ('{"hello":"world"}', '{"said":"on the left"}'):
        lab.do("send", text)
    lab.wait_until_converged()
    program = lab.folder(1) / "index.js"
    program.write_text(re.sub(r".*pool\.forEach.*\n", "", program.read_text()))
    session = re.search(r"```\n(\$ supervisor restart all\n.*?)```", GUIDE, flags=re.DOTALL)[1]
    *steps, (wait, shown) = re.findall(r"^\$ supervisor (.*)\n((?:[^$].*\n)*)", session, flags=re.MULTILINE)
    for command, _ in steps:
        lab.do(*shlex.split(command))
    result = lab.run(*shlex.split(wait))
    assert (result.returncode, result.stderr) == (5, shown)
