"""What people type first to look at a node: `status NODE`, `exec`, and the routes that list."""

from __future__ import annotations

import json
import subprocess

import pytest

from cluster import SUPERVISOR
from control import Control


def test_status_shows_the_named_nodes_in_the_whole_mesh(mesh):
    lines = mesh.do("status", "node-1", 3).splitlines()
    assert [line.split()[0] for line in lines[1:4] if line] == ["node-1", "node-3"]
    assert "3 of 3 links" in lines[-1]
    status = json.loads(mesh.do("status", 2, "--json"))
    assert [node["name"] for node in status["nodes"]] == ["node-2"] and status["mesh"]["links"] == 3
    result = mesh.run("status", 9)
    assert (result.returncode, result.stdout) == (1, "") and "there is no node-9" in result.stderr
    mesh.do("down", "--keep")
    result = mesh.run("status", 2)
    assert result.returncode == 3 and "node-2" in result.stdout and "node-1" not in result.stdout


def test_nodes_and_faults_can_be_listed(mesh):
    mesh.do("partition", 1, "2-3")
    with Control(mesh.directory) as control:
        assert [node["pid"] for node in control.ask("GET", "/v1/nodes")[1]["nodes"]] == mesh.pids()
        assert control.ask("GET", "/v1/faults")[1]["partition"] == [["node-1"], ["node-2", "node-3"]]


def test_exec_has_the_folder_and_the_variables_of_the_node(new_cluster):
    cluster = new_cluster("worker: {ports: [client], env: {WHO: '{{name}}'}}\n")
    cluster.do("up", 2)
    cluster.do("stop", 2)
    said = cluster.do("exec", "node-2", "sh", "-c", 'echo "$PWD $PORT $PORT_CLIENT $WHO $(cat)"; ls -A', stdin="typed")
    client = cluster.node(2)["ports"]["client"]
    assert said.splitlines()[0] == f"{cluster.folder(2)} {cluster.port(2)} {client} node-2 typed"
    assert ".env" in said.splitlines()


@pytest.mark.parametrize(
    ("words", "code", "said"),
    [
        (["1", "echo", "-v", "--json", "--", "-h"], 0, "-v --json -- -h"),
        (["1", "--", "echo", "a"], 0, "a"),
        (["1", "sh", "-c", "exit 42"], 42, ""),
        (["1", "no-such-program"], 127, "command not found"),
        (["1", "./.env"], 126, "not an executable file"),
        (["9", "true"], 1, "node-9"),
        (["1"], 2, "missing argument"),
        (["-it", "1", "sh"], 2, "always gets your terminal"),
    ],
)
def test_exec_leaves_words_and_exit_code_to_the_command(mesh, words, code, said):
    result = mesh.run("exec", *words)
    assert result.returncode == code and said in result.stdout + result.stderr


def test_down_spares_a_command_of_exec(mesh):
    command = mesh.command("exec", 1, "sh", "-c", "echo running; read word; echo $word")
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as shell:
        assert shell.stdout.readline() == "running\n"
        mesh.do("down")
        assert shell.communicate("still\n")[0] == "still\n"


def test_help_begins_with_the_verbs_that_everybody_needs():
    lines = subprocess.check_output([SUPERVISOR, "help"], text=True).partition("Run a cluster:\n")[2].splitlines()
    assert [line.split()[0] for line in lines[:4]] == ["up", "add", "status", "down"]


def test_completion_offers_again_after_hunt():
    script = 'eval "$("$0" completions bash)"; COMP_WORDS=(supervisor hunt ag) COMP_CWORD=2; _supervisor; echo $COMPREPLY'
    assert subprocess.check_output(["bash", "-c", script, SUPERVISOR], text=True) == "again\n"
