"""Each program lives through the same days on each engine. These tests run in the guest; `run` starts them."""

import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.client import HTTPException
from urllib.error import HTTPError

import pytest

from engines import ENGINES, Kubernetes
from machine import eventually, guide, servers, shell
from programs import PROGRAMS, Apart, Configured, Drafted, Mixed, Seeded


@pytest.fixture(scope="session", params=ENGINES)
def engine(request):
    engine = ENGINES[request.param]()
    engine.start()
    yield engine
    engine.stop()


@pytest.fixture
def cluster(request, engine, program, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program.configure()
    shell(guide("Secrets"))
    failures = request.session.testsfailed
    yield Cluster(program, engine)
    if request.session.testsfailed > failures:
        print(engine.logs())
    engine.remove()


class Cluster:
    def __init__(self, program, engine):
        self.program, self.engine, self.nodes = program, engine, list(program.nodes)

    def values(self, node):
        """Returns what a node has by its own view; None if it does not answer."""
        try:
            return self.program.read(self.engine.address(node))
        except (OSError, HTTPException):
            return None

    def expect(self, *values, at=None):
        for node in at or self.nodes:
            eventually(lambda: (found := self.values(node)) is not None and found >= set(values), f"{node} has {values}")

    def write(self, value):
        """Writes as a client does, once all nodes answer, and expects the value everywhere."""
        self.expect()
        eventually(lambda: self.program.write(self.engine.address_for_clients(), value) or True, f"{value} is taken")
        self.expect(value)

    @contextmanager
    def at_most_one_peer_down(self):
        """Watches the nodes, and the newcomer from its first answer on. The only node of its role has no majority to keep."""
        known = {node for node in self.nodes if not node.startswith("hub")}
        watched, outages, is_over = [*known, self.program.newcomer], [], threading.Event()

        def watch():
            with ThreadPoolExecutor(len(watched)) as pool:
                while not is_over.wait(self.engine.SECONDS_BETWEEN_LOOKS):
                    up = {node for node, values in zip(watched, pool.map(self.values, watched)) if values is not None}
                    outages.append(known - up)
                    known.update(up)

        with ThreadPoolExecutor(1) as pool:
            watching = pool.submit(watch)
            try:
                yield
            finally:
                is_over.set()
        watching.result()
        assert outages and [down for down in outages if len(down) > 1] == []


@pytest.mark.parametrize("program", PROGRAMS.values(), ids=PROGRAMS)
def test_a_cluster(engine, program, cluster):
    engine.deploy(program)
    cluster.write("first")
    if program.is_built_in:
        with pytest.raises(HTTPError, match="401"):
            program.write(engine.address_for_clients(), "without a token", has_token=False)
    if program.has_roles and not isinstance(engine, Kubernetes):
        assert not any("too-early" in cluster.values(node) for node in cluster.nodes), "the peers have waited for the hub"

    victim = cluster.nodes[1]
    pid, _ = servers(program)[victim]
    os.kill(pid, signal.SIGKILL)
    eventually(lambda: servers(program).get(victim, [pid])[0] != pid, f"{victim} is started again")
    cluster.expect("first")

    engine.restart()
    cluster.expect("first", *["saved"] * program.saves_at_stop)
    cluster.write("second")

    program.grow(engine)
    with cluster.at_most_one_peer_down():
        engine.update()
        cluster.nodes.append(program.newcomer)

        def colours():
            return {node: variables["COLOUR"] for node, (_, variables) in servers(program).items() if node in cluster.nodes}

        eventually(lambda: colours() == dict.fromkeys(cluster.nodes, "green"), "all nodes have the new variable", within=600)
        cluster.expect()
    cluster.expect("first", "second", at=program.nodes)
    cluster.write("third")


@pytest.mark.parametrize("program", [Mixed()], ids=["mixed"])
def test_a_private_node_and_one_without_websocket_join(engine, program, cluster):
    engine.deploy(program)
    eventually(lambda: program.peers(engine.address("node-1")) == ["node-2", "node-3"], "node-1 has both as peers")


@pytest.mark.parametrize("program", [Seeded()], ids=["seeded"])
def test_a_job_with_once_runs_only_by_its_command(engine, program, cluster):
    engine.deploy(program)
    cluster.write("first")
    engine.restart()
    cluster.expect("first")
    engine.run_seed()
    with pytest.raises(AssertionError, match="seed"):
        engine.run_seed()


@pytest.mark.parametrize("program", [Drafted(), Configured()], ids=["drafted", "configured"])
def test_nodes_with_a_template_find_their_peers_and_keep_their_data(engine, program, cluster):
    engine.deploy(program)
    cluster.write("first")
    engine.restart()
    cluster.expect("first", "saved")


@pytest.mark.parametrize("engine", ["kubernetes"], indirect=True)
@pytest.mark.parametrize("program", [Apart()], ids=["apart"])
def test_a_node_that_leaves_its_set_keeps_its_volume(engine, program, cluster):
    engine.deploy(program)
    eventually(lambda: program.write(engine.address("node-3"), "mine"), "node-3 takes a value")
    with open("cluster.yaml", "a") as file:
        file.write("overrides: {node-3: {env: {COLOUR: green}}}\n")
    engine.update()
    assert engine.pod("node-3") == "node-n3-3"
    cluster.expect("mine", at=["node-3"])
