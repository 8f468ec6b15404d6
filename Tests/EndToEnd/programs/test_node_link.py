"""Programs that report themselves, as docs/reference/node-link.md shows."""

import json
import re
import sys

import pytest

from cluster import REPOSITORY
from eventually import eventually

CONFIG, PROGRAM = re.findall(r"```\w+\n(.*?)```", (REPOSITORY / "docs/reference/node-link.md").read_text(), re.S)


@pytest.fixture
def reporting(new_cluster):
    def make(config=CONFIG, program=PROGRAM):
        cluster = new_cluster(config.replace("python3", sys.executable))
        (cluster.directory / "node.py").write_text(program)
        return cluster

    return make


def pools(cluster):
    return [node["transactions"] for node in cluster.status()["nodes"]]


def test_the_example_tells_links_pools_and_messages_and_takes_faults(reporting):
    cluster = reporting()
    cluster.do("up")
    assert cluster.node(1)["peers"] == ["node-2", "node-3"]
    cluster.do("send", '{"a":1}')
    cluster.wait_until_converged()
    assert pools(cluster) == [1, 1, 1]
    messages = [json.loads(line) for line in cluster.do("messages", "--json").splitlines()]
    assert ("node-1", "node-3", "TRANSACTION") in {(each["from"], each["to"], each["type"]) for each in messages}

    cluster.do("partition", "1", "2-3")
    assert cluster.status()["mesh"]["links"] == 1
    cluster.do("send", '{"a":2}', "--node", 2)
    eventually(lambda: pools(cluster) == [1, 2, 2], "one side has the transaction")


def test_a_child_of_the_node_may_report_and_the_wire_keeps_the_faults(reporting):
    config = CONFIG.replace("wire: off", "").replace("[python3,", """[sh, -c, '"$@"; true', sh, python3,""")
    cluster = reporting(config)
    cluster.do("up", 2)
    cluster.do("partition", "1", "2")
    assert cluster.wire_process()
    assert cluster.node(1)["peers"] == ["node-2"], "the program was not told of the cut"


@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [
        ("transactions=0", "transactions=None", "transactions"),
        ('node=os.environ["NODE_ID"]', 'node="node-7"', "a node name that is not its own"),
        ('"SUPERVISOR_SOCKET"]', '"SOCKET"]', "KeyError: 'SOCKET'"),
        ("with unix_connect", "udp.recv(1)\nwith unix_connect", "has not registered at SUPERVISOR_SOCKET"),
    ],
)
def test_up_names_a_mistake(reporting, right, wrong, said):
    startup = "1s" if "udp" in wrong else "30s"
    cluster = reporting(CONFIG + f"restart: {{policy: never}}\nhealth: {{startup: {startup}}}\n", PROGRAM.replace(right, wrong))
    result = cluster.run("up", 1)
    assert result.returncode == 1
    assert said in result.stderr


def test_a_program_that_ignores_sync_holds_up_no_command_for_ever(reporting):
    cluster = reporting(CONFIG + "restart: {policy: never}\n", PROGRAM.replace('== "sync"', '== "other"'))
    cluster.run("up", 2)
    cluster.do("partition", "1", "2")
    assert "sync was not answered" in cluster.do("events")
