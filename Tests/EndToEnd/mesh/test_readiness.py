"""“Ready” and “converged” can be believed, or the answer says what they leave out."""

import json
import subprocess

import pytest

from cluster import SUPERVISOR
from eventually import eventually
from feeds import PortRoutes
from growing import fill, orders, steady_writes, type_advice

pytestmark = pytest.mark.guards_data


def own_view(cluster, number):
    """What a node says about itself: at /healthz and /readyz, in its status, and in its metrics."""
    routes = PortRoutes(cluster, number)
    [metric] = [line for line in routes.get("/metrics")[1].decode().splitlines() if line.startswith("node_catching_up")]
    status = json.loads(routes.get("/status")[1])
    return routes.get("/healthz")[0], routes.get("/readyz")[0], status["catching_up"], metric.split()[1]


READY = (200, 200, False, "0")
CATCHING_UP = (200, 503, True, "1")


def exit_code_of_worker(cluster, number, option):
    command = [SUPERVISOR.with_name("node-worker"), option, cluster.folder(number)]
    return subprocess.run(command, capture_output=True, timeout=20, check=False).returncode


class TestANode:
    @pytest.mark.parametrize("config", ["", "mesh: {topology: partial}", "overrides: {node-2: {websocket: false}}"])
    def test_it_reports_that_it_is_catching_up(self, new_cluster, config):
        cluster = new_cluster(config)
        cluster.do("up", 2)
        cluster.do("link", 1, 2, "--rate", "10kB/s")
        cluster.do("stop", 2)
        fill(cluster, {1: orders(20_000)})
        cluster.do("start", 2)
        cluster.do("wait", "--formed")
        assert (own_view(cluster, 1), own_view(cluster, 2)) == (READY, CATCHING_UP)
        assert [exit_code_of_worker(cluster, 2, option) for option in ("--check", "--ready")] == [0, 1]
        cluster.do("heal")
        cluster.wait_until_converged()
        assert own_view(cluster, 2) == READY
        assert exit_code_of_worker(cluster, 2, "--ready") == 0

    def test_it_is_ready_if_nobody_else_runs(self, mesh):
        mesh.do("stop", "all")
        mesh.do("start", 2)
        eventually(lambda: own_view(mesh, 2) == READY, "the only node is ready")

    def test_it_becomes_ready_while_clients_write(self, mesh):
        fill(mesh, {1: orders(20_000)})
        with steady_writes(mesh, [1, 2, 3]):
            mesh.do("add")
            eventually(lambda: own_view(mesh, 4) == READY, "the newcomer is ready")
            assert len([data for data in mesh.pool(4) if "order" in data]) == 20_000

    def test_status_says_why_it_cannot_start(self, mesh):
        mesh.do("stop", 2)
        (mesh.folder(2) / "transactions.json").write_text("{}")
        result = mesh.run("start", 2)
        assert result.returncode != 0 and "transactions.json" in result.stderr
        assert "transactions.json" in mesh.do("status")


class TestANodeThatDoesNotRun:
    @pytest.fixture(params=["stop", "pause"])
    def resting(self, mesh, request):
        """Only node-1 has a transaction, and it is stopped or paused."""
        mesh.do("stop", 2, 3)
        mesh.do("send", '{"text":"precious"}')
        mesh.do(request.param, 1)
        mesh.do("start", 2, 3)
        return mesh

    def test_wait_succeeds_and_names_it(self, resting):
        result = resting.run("wait", "--converged")
        assert result.returncode == 0 and "node-1" in result.stderr and "last seen with 1 transaction" in result.stderr
        assert [(pool["place"], pool["node"]) for pool in resting.status()["other_pools"]] == [("resting_node", "node-1")]
        assert type_advice(resting, result.stderr).returncode == 0
        resting.eventually_all_store([{"text": "precious"}])
        assert resting.run("wait", "--converged").stderr == ""

    def test_it_is_named_if_the_others_have_as_many_other_transactions(self, resting):
        resting.do("send", '{"text":"another"}')
        assert "node-1" in resting.run("wait", "--converged").stderr

    def test_it_is_only_named_as_not_compared_if_the_others_have_its_transactions(self, mesh):
        mesh.do("send")
        mesh.wait_until_converged()
        mesh.do("stop", 1)
        [note] = mesh.run("wait", "--converged").stderr.splitlines()
        assert "not compared: node-1" in note
        assert "other_pools" not in mesh.status()


def test_add_returns_when_a_small_pool_has_arrived(mesh):
    mesh.do("send")
    for _ in range(10):
        added = json.loads(mesh.do("add", "--json"))
        assert added["nodes"][-1]["transactions"] == 1
