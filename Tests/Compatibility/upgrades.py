"""The tests of the script `upgrade`. They need old executables, so this file has a name that pytest does not collect."""

import json
import os
import shutil
import subprocess
import urllib.request
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from cluster import REPOSITORY, SUPERVISOR, SUPPORT
from eventually import eventually
from installation import Installation, upgrade_step

pytestmark = pytest.mark.guards_data

OLD, NEW = Path(os.environ["OLD_EXECUTABLES"]).resolve(), SUPERVISOR.parent
POOL = [{"number": number} for number in range(10_000)]
OWN_PROGRAM = "worker: {command: [node, node.js], env: {NODE_PATH: /usr/share/nodejs}}\nmesh: {known_peers: [1, 2, 3]}"
NO_CLUSTER = 3


def version_of(release):
    return json.loads(subprocess.check_output([release / "supervisor", "version", "--json"]))["version"]


def old_release_is_at_least(*version):
    return tuple(map(int, version_of(OLD).split("."))) >= version


@pytest.fixture
def old_cluster(tmp_path):
    """Makes a cluster of the old release from the text of its cluster.yaml."""
    with ExitStack() as stack:
        yield lambda config: stack.enter_context(closing(Installation(tmp_path, OLD, config)))


def start_with_pool(cluster):
    cluster.do("up")
    cluster.do("send", "-", stdin="\n".join(map(json.dumps, POOL)))
    cluster.eventually_all_store(POOL)
    return cluster


@pytest.fixture(params=["full", "partial"])
def mesh(request, old_cluster):
    """Three built-in nodes of the old release that hold the pool."""
    return start_with_pool(old_cluster(f"mesh: {{topology: {request.param}}}"))


@pytest.fixture
def programs(old_cluster):
    """Three programs of a user's own under the old release, each with the pool in its folder."""
    cluster = old_cluster(OWN_PROGRAM)
    template = cluster.directory / "templates/node"
    shutil.copytree(REPOSITORY / "templates/node", template)
    shutil.copy(SUPPORT / "programs/node.js", template)
    cluster.do("up")
    # The template has no transactions, so a folder that the upgrade creates again would lack them.
    for number in 1, 2, 3:
        (cluster.folder(number) / "transactions.json").write_text(json.dumps(POOL))
    return cluster


def run(cluster, *commands):
    for command in commands:
        cluster.do(*command.split())


def install_new_release(cluster, state):
    """Leaves the cluster `stopped`, `running` or with a `killed` daemon, and replaces its executables."""
    if state == "stopped":
        cluster.do("down", "--keep")
    if state == "killed":
        cluster.kill_daemon()
    cluster.install(NEW)


def assert_refuses(cluster, command):
    """Checks that the command changes nothing, and returns the step that it prints."""
    processes = set(cluster.processes())
    result = cluster.shell(f"supervisor {command}")
    assert result.returncode == 1, f"{command}: {result.stdout}{result.stderr}"
    assert set(cluster.processes()) == processes
    return upgrade_step(result.stderr)


def upgrade(cluster, state):
    """Does what a user does: types `up`, and then the step that a refusal prints."""
    old_processes = set(cluster.processes())
    install_new_release(cluster, state)
    step = "supervisor up" if state == "stopped" else assert_refuses(cluster, "up")
    result = cluster.shell(step)
    assert result.returncode == 0, f"{step}: {result.stderr}{cluster.logs()}"
    assert old_processes.isdisjoint(cluster.processes())
    assert cluster.status()["supervisor"]["version"] == version_of(NEW)


def assert_faults_work(cluster):
    run(cluster, "partition 1,2 3")
    eventually(lambda: not cluster.node(3)["peers"], "node-3 is cut off")
    run(cluster, "link 1 2 --delay 1ms", "heal", "wait --formed")


def assert_down_clears(cluster):
    cluster.do("down")
    assert cluster.leftovers() == []
    eventually(lambda: not cluster.processes(), "no process is left", within=5)


@pytest.mark.parametrize("state", ["stopped", "running", "killed"])
def test_built_in_nodes_keep_their_transactions(mesh, state):
    upgrade(mesh, state)
    mesh.eventually_all_store(POOL)
    assert_faults_work(mesh)
    news = [{"from": number} for number in (1, 2, 3)]
    for data in news:
        mesh.do("send", "--node", data["from"], json.dumps(data))
    mesh.wait_until_converged()
    mesh.eventually_all_store(POOL + news)
    assert_down_clears(mesh)


@pytest.mark.parametrize("state", ["stopped", "running", "killed"])
def test_own_programs_keep_their_files(programs, state):
    upgrade(programs, state)
    assert_faults_work(programs)
    programs.eventually_all_store(POOL)
    assert_down_clears(programs)


def test_an_old_daemon_gets_no_command(old_cluster):
    cluster = start_with_pool(old_cluster(""))
    install_new_release(cluster, "running")
    for command in "status", "up 4", "up --update", "add", "remove 1", "restart 2", "kill 2", "partition 1 2", "send", "wait":
        assert_refuses(cluster, command)
    cluster.install(OLD)
    assert cluster.status()["mesh"]["faults"]["revision"] == 0
    assert len(cluster.pids()) == 3
    cluster.eventually_all_store(POOL)


def test_status_lists_the_nodes_of_a_killed_daemon(old_cluster):
    cluster = old_cluster("")
    cluster.do("up")
    pids = cluster.pids()
    install_new_release(cluster, "killed")
    result = cluster.run("status", "--json")
    assert result.returncode == NO_CLUSTER, result.stderr
    assert [node["pid"] for node in json.loads(result.stdout)["nodes"]] == pids


@pytest.mark.parametrize("state", ["running", "killed"])
def test_down_clears_an_old_cluster(programs, state):
    install_new_release(programs, state)
    assert_down_clears(programs)


class TestKeptData:
    __test__ = old_release_is_at_least(0, 23, 0)

    @pytest.mark.parametrize("state", ["running", "killed"])
    def test_down_keeps_the_protected_folders(self, old_cluster, state):
        cluster = start_with_pool(old_cluster("roles: {db: {nodes: 2, keep_data: true}, web: {}}"))
        install_new_release(cluster, state)
        cluster.do("down")
        eventually(lambda: not cluster.processes(), "no process is left", within=5)
        assert [cluster.folder(number).exists() for number in (1, 2, 3)] == [True, True, False]
        cluster.eventually_all_store(POOL, nodes=[1, 2])
        cluster.do("up")
        cluster.eventually_all_store(POOL)


class TestMixedMesh:
    """Nodes on several machines are upgraded one by one."""

    __test__ = old_release_is_at_least(0, 29, 0)
    TOKEN = "t" * 32

    @pytest.fixture(params=["full", "partial"])
    def topology(self, request):
        return {"TOPOLOGY": request.param}

    @pytest.fixture(params=["open", "secret"])
    def access(self, request, tmp_path):
        if request.param == "open":
            return {}
        (tmp_path / "secret").write_text("s" * 32)
        (tmp_path / "token").write_text(self.TOKEN)
        # Without REQUIRE_TOKEN, a node of 0.29.0 does not ask a peer on its own machine for the secret.
        return {"MESH_SECRET_FILE": tmp_path / "secret", "CLIENT_TOKEN_FILE": tmp_path / "token", "REQUIRE_TOKEN": "true"}

    @pytest.fixture
    def start(self, cluster, topology, access):
        """Starts a node of a release without a supervisor, and returns its process once the node answers."""
        processes = []

        def start(release, number, dials=None):
            settings = topology | access | {"NODE_ID": f"node-{number}", "PORT": str(cluster.port(number))}
            if dials:
                settings["KNOWN_PEERS"] = cluster.address(dials)
            command = [release / "node-worker", cluster.folder(number)]
            processes.append(subprocess.Popen(command, env=settings))
            eventually(lambda: subprocess.run([*command, "--check"], env=settings, check=False).returncode == 0, "the node answers")
            return processes[-1]

        yield start
        for process in processes:
            process.kill()
            process.wait()

    def ask(self, cluster, number, path, message=None):
        body = message and json.dumps(message).encode()
        url = f"http://localhost:{cluster.port(number)}{path}"
        request = urllib.request.Request(url, body, {"Authorization": f"Bearer {self.TOKEN}"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=20) as answer:
            return json.load(answer)

    def assert_news_reach_all(self, cluster, numbers, pool):
        """Submits a transaction to each node, and returns the pool that all of them then store."""
        news = [{"from": number, "after": len(pool)} for number in numbers]
        for data in news:
            self.ask(cluster, data["from"], "/broadcast", {"type": "TRANSACTION", "data": data})
        cluster.eventually_all_store(pool + news, nodes=numbers)
        return pool + news

    def test_transactions_flow_both_ways(self, cluster, start):
        for number, pool in (1, POOL), (2, []), (3, []):
            cluster.folder(number).mkdir()
            (cluster.folder(number) / "transactions.json").write_text(json.dumps(pool))

        # Only two nodes run at first, so that each release has to dial the other, and to fetch the pool from it.
        first = start(OLD, 1)
        start(NEW, 2, dials=1)
        pool = self.assert_news_reach_all(cluster, [1, 2], POOL)
        first.terminate()
        first.wait()
        start(OLD, 3, dials=2)
        pool = self.assert_news_reach_all(cluster, [2, 3], pool)

        start(OLD, 1, dials=3)
        eventually(lambda: sorted(self.ask(cluster, 2, "/status")["peers"]) == ["node-1", "node-3"], "the mesh is formed")
        self.assert_news_reach_all(cluster, [1, 2, 3], pool)
