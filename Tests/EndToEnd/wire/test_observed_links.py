"""The links of programs that know nothing of the supervisor: seen, cut, delayed and recorded, in any language."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster import SUPERVISOR, SUPPORT, Cluster, MakeCluster
from eventually import eventually
from examples import ENVIRONMENT, copy_example
from observed import PROGRAMS, Observed, observed
from processes import kill_and_wait, open_descriptors

FAILED, WRONG_USAGE, TIME_RAN_OUT = 1, 2, 5
NOBODY = 65534

#: The directions of links that `partition 1,2 3,4` cuts.
CUT = [(1, 3), (1, 4), (2, 3), (2, 4), (3, 1), (3, 2), (4, 1), (4, 2)]


@pytest.fixture(scope="module", autouse=True)
def environment() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        for name, value in ENVIRONMENT.items():
            patch.setenv(name, value)
        yield


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder of compiled programs."""
    return tmp_path_factory.mktemp("built")


@pytest.fixture(scope="module", params=PROGRAMS)
def running(
    request: pytest.FixtureRequest, built: Path, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Observed]:
    """Four nodes of each program, shared by the tests of TestEveryProgram."""
    with observed(request.param, Cluster(tmp_path_factory.mktemp("mesh")), built, count=4) as mesh:
        yield mesh


@pytest.fixture
def mesh(running: Observed) -> Observed:
    """The same without faults, whatever the tests before have done."""
    running.cluster.do("heal")
    running.cluster.do("wait", "--formed", "--timeout", "30s")
    return running


@pytest.fixture(scope="module")
def three(built: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Observed]:
    """Three nodes for tests that change nothing."""
    with observed("c", Cluster(tmp_path_factory.mktemp("three")), built) as mesh:
        yield mesh


class TestEveryProgram:
    @pytest.mark.sampled
    def test_the_first_messages_of_all_pairs_are_recorded(self, mesh: Observed) -> None:
        def greetings() -> dict[tuple[str, str], str]:
            return {(entry["from"], entry["to"]): json.loads(entry["text"]) for entry in mesh.messages("--type", "HELLO")}

        names = [f"node-{number}" for number in mesh.numbers]
        expected = {
            (one, other): {"type": "HELLO", "data": one} for one in names for other in names if one != other
        }
        eventually(lambda: greetings() == expected, "every node has greeted every other")
        for entry in mesh.messages("--type", "HELLO"):
            assert entry["time"].endswith("Z") and entry["bytes"] == len(entry["text"])

    @pytest.mark.guards_data
    def test_nothing_crosses_a_partition_until_it_is_healed(self, mesh: Observed) -> None:
        cluster, marks = mesh.cluster, mesh.marks()
        cluster.do("partition", "1,2", "3,4")
        for one, other in CUT:
            mesh.wait_for(one, f"closed {cluster.port(other)}", marks[one])
            mesh.wait_for(one, f"failed {cluster.port(other)} ECONNREFUSED", marks[one])
        sides = [["node-2"], ["node-1"], ["node-4"], ["node-3"]]
        eventually(lambda: [node["peers"] for node in cluster.status()["nodes"]] == sides, "the status shows two sides")
        mesh.pass_on(1, {"type": "NEWS", "data": "left"})
        mesh.pass_on(3, {"type": "NEWS", "data": "right"})
        mesh.wait_for(2, 'received NEWS "left"', marks[2])
        mesh.wait_for(4, 'received NEWS "right"', marks[4])
        for one, other in CUT:
            assert f"linked {cluster.port(other)}" not in mesh.log(one, marks[one])

        cluster.do("heal")
        for one, other in CUT:
            mesh.wait_for(one, f"linked {cluster.port(other)}", marks[one])
        cluster.do("wait", "--formed", "--timeout", "30s")
        mesh.pass_on(1, {"type": "NEWS", "data": "healed"})
        for number in (2, 3, 4):
            mesh.wait_for(number, 'received NEWS "healed"', marks[number])
        received = [mesh.received(number, "NEWS", marks[number]) for number in mesh.numbers]
        assert received == [[], ["left", "healed"], ["healed"], ["right", "healed"]]
        assert cluster.restarts() == 0

    def test_dials_hang_across_a_silent_partition(self, mesh: Observed) -> None:
        cluster, marks = mesh.cluster, mesh.marks()
        cluster.do("partition", "1,2", "3,4", "--silent")
        for one, other in CUT:
            mesh.wait_for(one, f"closed {cluster.port(other)}", marks[one])
            mesh.wait_for(one, f"failed {cluster.port(other)} ETIMEDOUT", marks[one])
        assert not [line for number in mesh.numbers for line in mesh.log(number, marks[number]) if "REFUSED" in line]
        cluster.do("heal")
        for one, other in CUT:
            mesh.wait_for(one, f"linked {cluster.port(other)}", marks[one])

    def test_a_delay_is_felt_in_both_directions(self, mesh: Observed) -> None:
        mesh.cluster.do("link", 1, 2, "--delay", "400ms")
        assert mesh.round_trip(1, 2) >= 799, "the programs count whole milliseconds"
        mesh.cluster.do("heal")
        mesh.cluster.do("link", 1, 2, "--delay", "400ms", "--one-way")
        assert mesh.round_trip(2, 1) >= 399

    @pytest.mark.guards_data
    @pytest.mark.sampled
    def test_the_first_two_transactions_are_dropped(self, mesh: Observed) -> None:
        drop = ["link", 1, 2, "--drop", "TRANSACTION", "--first", 2]
        marks = mesh.marks()
        mesh.cluster.do(*drop)
        for count in (1, 2, 3):
            mesh.pass_on(1, {"type": "TRANSACTION", "data": count})
            mesh.wait_for(3, f"received TRANSACTION {count}", marks[3])
        mesh.wait_for(2, "received TRANSACTION 3", marks[2])
        assert mesh.received(2, "TRANSACTION", marks[2]) == [3]
        mesh.wait_for(4, "received TRANSACTION 3", marks[4])
        assert mesh.received(4, "TRANSACTION", marks[4]) == [1, 2, 3]

        def recorded() -> list[tuple[str, bool]]:
            entries = mesh.messages("--link", "1-2", "--type", "TRANSACTION")
            return [(entry["text"], entry.get("lost", False)) for entry in entries]

        expected = [(f'{{"type":"TRANSACTION","data":{count}}}', count < 3) for count in (1, 2, 3)]
        eventually(lambda: recorded() == expected, "the first two are recorded as lost")
        [first, *_] = mesh.cluster.do("messages", "--link", "1-2", "--type", "TRANSACTION").splitlines()
        assert "node-1 → node-2" in first and "lost" in first

    def test_a_killed_node_is_linked_again(self, mesh: Observed) -> None:
        marks = mesh.marks()
        mesh.cluster.do("kill", 3)
        for number in (1, 2, 4):
            mesh.wait_for(number, f"closed {mesh.cluster.port(3)}", marks[number])
            mesh.wait_for(number, f"linked {mesh.cluster.port(3)}", marks[number])
        mesh.cluster.do("wait", "--formed", "--timeout", "30s")


class TestExamples:
    """What the guide promises of the programs in Examples/."""

    @pytest.mark.parametrize("name", ["node-js", "python", "go"])
    def test_a_partition_parts_pools_and_healing_joins_them(
        self, name: str, new_cluster: Callable[..., Cluster]
    ) -> None:
        cluster = copy_example(name, new_cluster)
        cluster.do("up", 3)
        sent = [{"hello": "world"}, {"said": "on the left"}]
        cluster.do("send", json.dumps(sent[0]), "--node", 1)
        cluster.eventually_all_store(sent[:1])
        cluster.do("wait", "--converged", "--timeout", "20s")
        assert [node["transactions"] for node in cluster.status()["nodes"]] == [1, 1, 1]
        cluster.do("partition", "1,2", "3")
        cluster.do("send", json.dumps(sent[1]), "--node", 1)
        cluster.eventually_all_store(sent, nodes=[1, 2])
        assert cluster.run("wait", "--converged", "--timeout", "100ms").returncode == TIME_RAN_OUT
        cluster.eventually_all_store(sent[:1], nodes=[3])
        cluster.do("heal")
        cluster.do("wait", "--converged", "--timeout", "20s")
        cluster.eventually_all_store(sent)
        assert "on the left" in cluster.do("messages", "--type", "TRANSACTION", "--grep", "said")

    def test_one_among_built_in_nodes_has_the_same_faults(self, new_cluster: Callable[..., Cluster]) -> None:
        cluster = copy_example("node-js", new_cluster)
        config = f"base_port: {cluster.base_port}\noverrides: {{node-4: {{command: [node, ../node.js]}}}}\n"
        (cluster.directory / "cluster.yaml").write_text(config)
        cluster.do("up", 4)
        cluster.do("partition", "1,2", "3,4")
        sent = [{"said": "on the left"}, {"said": "on the right"}]
        cluster.do("send", json.dumps(sent[0]), "--node", 1)
        cluster.do("send", json.dumps(sent[1]), "--node", 4)
        cluster.eventually_all_store(sent[:1], nodes=[1, 2])
        cluster.eventually_all_store(sent[1:], nodes=[3, 4])
        cluster.do("heal")
        cluster.do("wait", "--converged", "--timeout", "30s")
        cluster.eventually_all_store(sent)


#: Dials each known peer once, and crashes if nobody listens there.
DIALS_ONCE = """
import json, os, socket

port = int(os.environ["PORT"])
listener = socket.create_server(("127.0.0.1", port))
peers = [int(address.rpartition(":")[2]) for address in json.load(open("known-peers.json"))]
links = [socket.create_connection(("127.0.0.1", peer)) for peer in peers if peer != port]
while True:
    links.append(listener.accept()[0])
"""


def test_a_program_that_dials_once_finds_its_known_peers(own_program: MakeCluster) -> None:
    """All nodes start together, so the wire holds a connection until its destination listens."""
    files = {"node.py": DIALS_ONCE, "known-peers.json.template": "{{known_peers}}\n"}
    cluster = own_program("worker: {command: [python3, node.py]}\nmesh: {known_peers: [1, 2, 3, 4, 5]}\n", files)
    cluster.do("up", 5)
    assert (cluster.status()["mesh"]["links"], cluster.restarts()) == (10, 0)


#: node-1 listens only once node-2 has been refused there. Then node-2 sends it binary data.
DIALS_AGAIN = """
import os, socket, time

port = int(os.environ["PORT"])
while os.environ["NAME"] == "node-2":
    try:
        link = socket.create_connection(("127.0.0.1", port - 1))
        link.sendall(bytes(16))
        break
    except ConnectionRefusedError:
        open("../refused", "w").close()
        time.sleep(0.02)
while not os.path.exists("../refused"):
    time.sleep(0.02)
listener, links = socket.create_server(("127.0.0.1", port)), []
while True:
    links.append(listener.accept()[0])
"""
INDEPENDENT = "worker: {command: [python3, node.py]}\nmesh: {start: independent}\n"


@pytest.mark.parametrize("wire", ["on", "off"])
def test_an_independent_node_is_refused_by_a_starting_peer(own_program: MakeCluster, wire: str) -> None:
    cluster = own_program(f"{INDEPENDENT}wire: {wire}\n", {"node.py": DIALS_AGAIN})
    cluster.do("up", 2)
    assert (cluster.status()["mesh"]["links"], cluster.restarts()) == (1, 0)


#: Once both nodes listen, each dials the other twice and notes the results.
DIALS_TWICE = """
import glob, os, signal, socket, time

port = int(os.environ["PORT"])
listener = socket.create_server(("127.0.0.1", port))
open("listens", "w").close()
while len(glob.glob("../node-*/listens")) < 2:
    time.sleep(0.02)
peer = ("127.0.0.1", port + (1 if os.environ["NAME"] == "node-1" else -1))
links = [socket.socket(), socket.socket()]
results = ["refused" if link.connect_ex(peer) else "linked" for link in links]
with open("results", "w") as file:
    file.write(" ".join(results))
signal.pause()
"""


def test_independent_nodes_do_not_wait_for_each_other(own_program: MakeCluster) -> None:
    ready = "health: {ready: [test, -s, ../node-1/results, -a, -s, ../node-2/results]}\n"
    cluster = own_program(INDEPENDENT + ready, {"node.py": DIALS_TWICE})
    cluster.do("up", 2)
    assert [(cluster.folder(node) / "results").read_text() for node in (1, 2)] == ["refused linked", "linked linked"]


def test_binary_messages_cannot_be_dropped_by_type(own_program: MakeCluster) -> None:
    cluster = own_program(INDEPENDENT, {"node.py": DIALS_AGAIN})
    cluster.do("up", 2)
    eventually(lambda: cluster.do("messages", "--json"), "the protocol has shown")
    result = cluster.run("link", 1, 2, "--drop", "TRANSACTION")
    assert (result.returncode, "binary protocol" in result.stderr) == (WRONG_USAGE, True), result.stderr
    assert "no fault" in cluster.do("link", 1, 2)


def test_faults_survive_restarts_of_a_node_and_of_the_daemon(tmp_path: Path, built: Path) -> None:
    with observed("go", Cluster(tmp_path / "mesh"), built) as mesh:
        cluster = mesh.cluster
        cluster.do("partition", "1,2", "3")
        for restart in (lambda: cluster.do("kill", 3), lambda: kill_and_wait(cluster.status()["supervisor"]["pid"])):
            marks = mesh.marks()
            restart()
            cluster.do("up")
            cluster.do("wait", "--node", "all", "--timeout", "20s")
            for one, other in [(1, 3), (2, 3), (3, 1), (3, 2)]:
                mesh.wait_for(one, f"failed {cluster.port(other)} ECONNREFUSED", marks[one])
                assert f"linked {cluster.port(other)}" not in mesh.log(one, marks[one])
        marks = mesh.marks()
        cluster.do("heal")
        for number in (1, 2):
            mesh.wait_for(number, f"linked {cluster.port(3)}", marks[number])


def test_a_delay_survives_the_daemon_and_the_wire_process(tmp_path: Path, built: Path) -> None:
    with observed("go", Cluster(tmp_path / "mesh"), built) as mesh:
        cluster = mesh.cluster
        cluster.do("link", 1, 2, "--delay", "300ms")
        wire = cluster.wire_process()
        kill_and_wait(cluster.status()["supervisor"]["pid"])
        kill_and_wait(wire)
        marks = mesh.marks()
        cluster.do("up")
        mesh.wait_for(1, f"linked {cluster.port(2)}", marks[1])
        assert mesh.round_trip(1, 2) >= 599
        assert cluster.do("events").count(": restarting") == 3, "each node is restarted once"


def test_the_wire_process_keeps_nothing_of_earlier_daemons(tmp_path: Path, built: Path) -> None:
    with observed("go", Cluster(tmp_path / "mesh"), built) as mesh:
        cluster, wire = mesh.cluster, mesh.cluster.wire_process()
        before = open_descriptors(wire)
        for _ in range(2):
            kill_and_wait(cluster.status()["supervisor"]["pid"])
            cluster.do("up")
            cluster.do("wait", "--formed", "--timeout", "20s")
        eventually(lambda: open_descriptors(wire) <= before, f"no more than {before} descriptors", 10)


@contextmanager
def old_wire(cluster: Cluster, *arguments: str) -> Iterator[subprocess.Popen[str]]:
    """Kills the daemon, and puts old_wire.py in the place of the wire process."""
    kill_and_wait(cluster.status()["supervisor"]["pid"])
    command = [sys.executable, str(SUPPORT / "programs/old_wire.py"), str(cluster.directory), *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout.readline() == "ready\n"
            yield process
        finally:
            process.kill()


def test_an_incompatible_wire_process_is_replaced(tmp_path: Path, built: Path) -> None:
    with observed("c", Cluster(tmp_path / "mesh"), built) as mesh:
        cluster = mesh.cluster
        with old_wire(cluster) as old:
            cluster.do("up")
            assert old.wait(timeout=20) == 0
        cluster.do("wait", "--formed", "--timeout", "20s")
        marks = mesh.marks()
        cluster.do("partition", "1,2", "3")
        mesh.wait_for(1, f"failed {cluster.port(3)} ECONNREFUSED", marks[1])
        cluster.do("heal")
        cluster.do("wait", "--formed", "--timeout", "20s")


def test_a_wire_process_that_dies_while_it_is_taken_over_is_replaced(tmp_path: Path, built: Path) -> None:
    with observed("c", Cluster(tmp_path / "mesh"), built) as mesh:
        marks = mesh.marks()
        with old_wire(mesh.cluster, "dies"):
            mesh.cluster.do("up")
            for one, other in [(1, 2), (2, 3), (3, 1)]:
                mesh.wait_for(one, f"linked {mesh.cluster.port(other)}", marks[one])
        mesh.cluster.do("wait", "--formed", "--timeout", "20s")


def test_a_rate_makes_large_messages_slow(tmp_path: Path, built: Path) -> None:
    with observed("node", Cluster(tmp_path / "mesh"), built) as mesh:
        mesh.cluster.do("link", 1, 2, "--rate", "20KB/s")
        assert mesh.round_trip(1, 2, data="x" * 10_000) >= 999, "10,000 bytes there, and 10,000 back"


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (["partition", "1", "9"], "node-9"),
        (["link", "1", "9", "--down"], "node-9"),
        (["messages", "9"], "node-9"),
        (["link", "1", "2", "--rate", "0"], "--rate"),
        (["link", "1", "2", "--like", "pigeon"], "satellite"),
        (["link", "1", "2", "--drop", "TRANSACTION", "--first", "0"], "--first"),
        (["messages", "--grep", "("], "--grep"),
        (["messages", "--link", "1"], "1-2"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list) else "",
)
def test_bad_input_is_answered_with_help(three: Observed, arguments: list[str], words: str) -> None:
    result = three.cluster.run(*arguments)
    assert result.returncode == (FAILED if words == "node-9" and arguments[0] != "messages" else WRONG_USAGE), result.stderr
    assert words in result.stderr
    assert three.cluster.status()["mesh"]["links"] == 3


class Launched(Cluster):
    """A cluster whose commands run below a launcher, which the daemon and the nodes inherit."""

    def __init__(self, directory: Path, launcher: list[str], executable: Path | str = SUPERVISOR) -> None:
        self._executable = str(executable)
        self._launcher = launcher
        super().__init__(directory)

    def command(self, *arguments: object) -> list[str]:
        return [*self._launcher, self._executable, *super().command(*arguments)[1:]]


class TestWithoutRights:
    @pytest.mark.parametrize("name", ["node below npm and a shell", "c"])
    def test_an_unprivileged_user_has_the_same(self, name: str) -> None:
        # Not below pytest's folder, which only its own user may enter.
        with tempfile.TemporaryDirectory(prefix="mesh-") as folder:
            launcher: list[str] = []
            if os.geteuid() == 0:
                launcher = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
                os.chown(folder, NOBODY, NOBODY)
            # The clone may also be in a folder that other users cannot enter.
            executable = shutil.copy(SUPERVISOR, folder)
            with observed(name, Launched(Path(folder), launcher, executable), Path(folder)) as mesh:
                marks = mesh.marks()
                mesh.cluster.do("partition", "1,2", "3")
                mesh.wait_for(1, f"failed {mesh.cluster.port(3)} ECONNREFUSED", marks[1])
                eventually(lambda: len(mesh.messages("--type", "HELLO")) >= 6, "the greetings are recorded")

    @pytest.mark.parametrize("system_call", ["pidfd_getfd", "seccomp"])
    def test_where_the_system_refuses_the_wire_all_else_works(
        self, system_call: str, tmp_path: Path, built: Path
    ) -> None:
        launcher = [sys.executable, str(SUPPORT / "programs/refuse.py"), system_call]
        with observed("c", Launched(tmp_path / "mesh", launcher), built) as mesh:
            assert system_call in mesh.cluster.do("status")
            assert_all_but_the_wire_works(mesh, reason=system_call)

    def test_it_can_be_switched_off(self, tmp_path: Path, built: Path) -> None:
        with observed("c", Cluster(tmp_path / "mesh", "wire: off"), built) as mesh:
            assert_all_but_the_wire_works(mesh, reason="wire: off")


def assert_all_but_the_wire_works(mesh: Observed, reason: str) -> None:
    """The verbs that need the wire name the reason; the others do what they always do."""
    cluster = mesh.cluster
    for arguments in (["partition", "1,2", "3"], ["link", 1, 2, "--delay", "5ms"], ["messages"]):
        result = cluster.run(*arguments)
        assert (result.returncode, reason in result.stderr) == (FAILED, True), f"{arguments}: {result.stderr}"
    saved = cluster.run("record", cluster.directory.parent / "run.html")
    assert (saved.returncode, reason in saved.stderr) == (0, True), saved.stderr
    cluster.do("wait", "--formed", "--timeout", "20s")
    assert cluster.status()["mesh"]["links"] == 3
    marks = mesh.marks()
    cluster.do("kill", 3)
    mesh.wait_for(1, f"linked {cluster.port(3)}", marks[1])
    cluster.do("add")
    cluster.do("remove", 4)
