"""Nodes of one mesh that run different programs: `overrides.node-N.command`."""

from __future__ import annotations

import os
import shutil
import signal
import sys

import pytest

from cluster import Cluster, MakeCluster
from eventually import eventually
from naive import NAIVE_NODE, wait_until_all_dialled
from transactions import message, transaction

WRONG_CONFIGURATION = 4

FILES = {
    "index.js": NAIVE_NODE.read_text(),
    "known-peers.json.template": "{{known_peers}}\n",
    "transactions.json": "[]\n",
}
NAIVE = "command: [node, index.js], env: {NODE_PATH: /usr/share/nodejs}"

MIXTURES = {
    "a naive node among built-in ones": (f"overrides: {{node-4: {{{NAIVE}}}}}\n", {4}),
    "a built-in node among naive ones": (
        f"worker: {{{NAIVE}}}\noverrides: {{node-2: {{command: [node-worker]}}}}\n", {1, 3, 4}
    ),
}


@pytest.mark.skipif(shutil.which("node") is None, reason="Node is not installed")
@pytest.mark.parametrize(("config", "naive"), MIXTURES.values(), ids=MIXTURES)
class TestMixture:
    @pytest.fixture
    def mixed(self, own_program: MakeCluster, config: str, naive: set[int]) -> Cluster:
        cluster = own_program(config, FILES)
        cluster.do("up", 4)
        wait_until_all_dialled(cluster, naive, 3)
        return cluster

    def test_all_are_linked_and_each_names_all_others(self, mixed: Cluster, naive: set[int]) -> None:
        status = mixed.status()
        assert (status["mesh"]["formed"], status["mesh"]["links"], status["mesh"]["links_expected"]) == (True, 6, 6)
        for node in status["nodes"]:
            assert node["peers"] == [f"node-{other}" for other in range(1, 5) if other != node["number"]]
            logs_events = '"event":"listening"' in (mixed.folder(node["number"]) / "node.log").read_text()
            assert logs_events == (node["number"] in naive), "it runs the program meant for it"

    def test_a_transaction_reaches_both_kinds(self, mixed: Cluster, naive: set[int]) -> None:
        sent = [transaction(), transaction()]
        mixed.do("send", "--node", min({1, 2, 3, 4} - naive), "-", stdin=message(sent[0]))
        mixed.do("send", "--node", min(naive), "-", stdin=message(sent[1]))
        mixed.eventually_all_store(sent)
        mixed.wait_until_converged()
        assert [node["transactions"] for node in mixed.status()["nodes"]] == [2] * 4

    def test_a_new_daemon_adopts_all_and_sees_their_links(self, mixed: Cluster, naive: set[int]) -> None:
        pids = mixed.pids()
        os.kill(mixed.status()["supervisor"]["pid"], signal.SIGKILL)
        mixed.do("up")
        assert mixed.pids() == pids
        assert mixed.status()["mesh"]["links"] == 6

    def test_a_killed_node_is_restarted_with_its_own_program(self, mixed: Cluster, naive: set[int]) -> None:
        victims = [min(naive), min({1, 2, 3, 4} - naive)]
        for victim in victims:
            mixed.do("kill", victim)
        eventually(lambda: all(mixed.node(victim)["restarts"] == 1 for victim in victims), "they are restarted")
        mixed.do("wait", "--formed", "--timeout", "40s")
        log = (mixed.folder(victims[0]) / "node.log").read_text()
        assert log.count('"event":"listening"') == 2


def test_the_error_for_a_missing_program_names_its_key(own_program: MakeCluster) -> None:
    cluster = own_program("overrides: {node-2: {command: [no-such-program]}}\n", {})
    result = cluster.run("up", 2)
    assert result.returncode == WRONG_CONFIGURATION
    assert 'cannot run "no-such-program" from overrides.node-2.command: not in the PATH' in result.stderr
    assert cluster.leftovers() == [], "it is found out before anything starts"
    cluster.do("up", 1)
    assert cluster.run("add").returncode == WRONG_CONFIGURATION
    assert [node["name"] for node in cluster.status()["nodes"]] == ["node-1"]


def test_faults_hold_for_every_node(own_program: MakeCluster) -> None:
    program = "import http.server, os; http.server.test(port=int(os.environ['PORT']), bind='127.0.0.1')"
    config = f"mesh: {{known_peers: [1, 2]}}\noverrides: {{node-3: {{command: ['{sys.executable}', worker.py]}}}}\n"
    cluster = own_program(config, {"worker.py": program, "known-peers.json.template": "{{known_peers}}\n"})
    cluster.do("up", 3, "--no-wait")
    cluster.do("wait", "--node", "all")
    eventually(lambda: cluster.node(1)["peers"] == ["node-2"], "the built-in ones are linked")
    cluster.do("link", 1, 2, "--down")
    eventually(lambda: cluster.node(1)["peers"] == [], "and can be parted")
    cluster.do("heal")
    eventually(lambda: cluster.node(1)["peers"] == ["node-2"], "and linked again")
