"""Files as people save and type them mean what they say, or the message names the cause."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable

import pytest

from cluster import Cluster, MakeCluster
from eventually import eventually

Save = Callable[[str], bytes]
EDITORS: dict[str, Save] = {
    "Notepad": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "PowerShell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "CR": lambda text: text.replace("\n", "\r").encode(),
}
any_editor = pytest.mark.parametrize("save", EDITORS.values(), ids=EDITORS.keys())
POOL = [{"note": "café 😀"}, {"amount": 2}]
POOL_TEXT = json.dumps(POOL, indent=2, ensure_ascii=False)


def printed(cluster: Cluster, number: int) -> str:
    return eventually((cluster.folder(number) / "node.log").read_text, "the program's output")


@any_editor
def test_a_cluster_runs_whoever_saved_its_files(cluster: Cluster, save: Save) -> None:
    (cluster.directory / "t").mkdir()
    for name, text in {
        "cluster.yaml": f"base_port: {cluster.base_port}\nnodes: 2\ntemplate: t\n",
        "t/.env.template": "PORT={{port}}\nMY_PUBLIC_KEY={{name}}\n",
        "t/known-peers.json": json.dumps([cluster.address(1)], indent=2),
        "t/transactions.json": POOL_TEXT,
    }.items():
        (cluster.directory / name).write_bytes(save(text))
    cluster.do("up")
    assert cluster.node(2)["peers"] == ["node-1"]
    assert (cluster.folder(2) / ".env").read_text() == f"PORT={cluster.port(2)}\nMY_PUBLIC_KEY=node-2\n"
    assert cluster.pool(2) == POOL
    assert [kept.read_bytes() for kept in cluster.folder(2).glob("transactions.json.*")] == [save(POOL_TEXT)]


@any_editor
def test_a_node_of_ones_own_sets_port_and_command(cluster: Cluster, save: Save) -> None:
    (cluster.directory / "cluster.yaml").unlink()
    cluster.folder(1).mkdir()
    (cluster.folder(1) / ".env").write_bytes(save("PORT=3001\nA=1\n"))
    (cluster.folder(1) / "package.json").write_bytes(save('{"scripts": {"start": "node a.js"}}\n'))
    config = json.loads(cluster.do("config", "--json"))
    assert (config["base_port"], config["worker"]["command"]) == (3000, ["npm", "start"])


@any_editor
def test_a_script_runs_and_its_pool_is_counted(own_program: MakeCluster, save: Save) -> None:
    cluster = own_program("health: {check: none}\nworker: {command: [./run]}", {})
    script = cluster.directory / "template/run.template"
    script.write_bytes(save("#!/bin/sh\necho {{name}}\nexec sleep 600\n"))
    script.chmod(0o755)
    (cluster.directory / "template/transactions.json").write_bytes(save(POOL_TEXT))
    cluster.do("up", 1)
    assert printed(cluster, 1) == "node-1\n"
    eventually(lambda: cluster.node(1)["transactions"] == 2, "the count of the pool")


def test_an_odd_line_is_named_once_and_costs_no_other(own_program: MakeCluster) -> None:
    cluster = own_program(
        "health: {check: none}\nmesh: {links: none}\nworker: {command: [sh, run]}",
        {".env.template": 'A = 1\nB="secret\nC="x\ny"\nA=2\n', "run": 'echo "$A,$B,$C"; exec sleep 600'},
    )
    result = cluster.run("up", 2)
    assert result.returncode == 0 and result.stderr.count(".env:") == 1, result.stderr
    assert "node-1/.env:2: the variable B is not put into" in result.stderr and "secret" not in result.stderr
    assert printed(cluster, 2) == "2,,x\ny\n"


def test_a_program_gets_the_values_that_it_gets_by_hand(own_program: MakeCluster) -> None:
    command = ["node", "--env-file=.env", "show.js"]
    cluster = own_program(
        f"health: {{check: none}}\nworker: {{command: {command}}}",
        {
            ".env.template": 'A=#ff0000\nB=x#y\nC=`x`\nD="C:\\temp\\dir"\nE=${B}\nexport F = "x\\ny"\nG="x"y\n',
            "show.js": "console.log([...'ABCDEFG'].map(name => process.env[name]));"
            "if (process.env.SUPERVISOR_NODE) setTimeout(() => {}, 600000);",
        },
    )
    cluster.do("up", 1)
    assert printed(cluster, 1) == subprocess.check_output(command, cwd=cluster.folder(1), text=True)


def test_export_names_an_odd_line(own_program: MakeCluster) -> None:
    result = own_program("", {".env.template": "A=1\nCOLOR=#ff0000\nA=2\n"}).run("export", "compose")
    assert result.returncode == 0 and "#ff0000" in result.stdout
    assert result.stderr.count(".env:2:") == 1, result.stderr


def test_config_names_a_no_break_space(new_cluster: Callable[..., Cluster]) -> None:
    result = new_cluster("nodes:\u00a03\n").run("config")
    assert result.returncode == 4 and "column 7 has a no-break space (U+00A0)" in result.stderr


def test_config_prints_many_variables(new_cluster: Callable[..., Cluster]) -> None:
    variables = {f"V{number}": "x" for number in range(40_000)}
    cluster = new_cluster(f"worker: {{env: {json.dumps(variables)}}}")
    assert json.loads(cluster.do("config", "--json"))["worker"]["env"] == variables
