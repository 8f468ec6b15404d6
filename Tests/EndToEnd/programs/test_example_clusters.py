"""The examples that `supervisor init --example` writes, run as their users do: started, written to, broken and enlarged.

The servers come from Debian and conda-forge; a test whose server is missing is skipped.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import socket
import subprocess
from collections.abc import Callable, Iterator

import pytest

from cluster import REPOSITORY, SUPERVISOR, Cluster
from eventually import eventually
from examples import ENVIRONMENT, require
from hosts import only_loopback
from processes import free_base_port

#: The base port that the examples have by default, and that the commands in their comments count on.
DEFAULT_BASE_PORT = 4000
#: What separates the named ports of a node.
BETWEEN_NAMED_PORTS = 1000

EXAMPLES = {
    "etcd": "etcd", "nats": "nats-server", "redis-cluster": "redis-server", "serf": "serf", "postgres": "psql",
    "node-js": "node", "python": "python3", "go": "go", "backup": "python3", "swim": "python3", "glomers": "python3",
    "ipfs": "ipfs", "bittorrent": "/usr/bin/python3", "dht": "dhtnode", "punch": "python3", "tracker": "python3",
    "ledger": "python3",
}  # fmt: skip
#: Datagrams with the old tags of each member of `swim` arrive after those with the new ones.
LATE_DATAGRAMS = """nodes 3
0ms reorder by 50% for 600ms
100ms write v1 at node-1
200ms write v2 at node-2
300ms write v3 at node-3
"""


class Shelf:
    """A cluster that was made from an example, with ports of its own."""

    def __init__(self, name: str, cluster: Cluster) -> None:
        require(EXAMPLES[name])
        self.cluster = cluster
        config = cluster.directory / "cluster.yaml"
        config.unlink()
        cluster.do("init", "--example", name)
        self.text = config.read_text()
        config.write_text(f"{self.text}\nbase_port: {cluster.base_port}\n")
        if build := self.comment("Build"):
            self.shell(build)

    def comment(self, label: str) -> str:
        """What the comments at the beginning of cluster.yaml say after a label."""
        found = re.search(f"^# {label}: (.*)$", self.text, flags=re.MULTILINE)
        return found[1] if found else ""

    def port(self, number: int, name_index: int = 0) -> int:
        """A node's port, or its named port with this index, counted from 1."""
        return self.cluster.port(number) + name_index * BETWEEN_NAMED_PORTS

    def try_it(self) -> str:
        """Runs the command that the example suggests."""
        return self.shell(self.comment("Try"))

    def shell(self, command: str) -> str:
        """Runs a command as a user of an example types it, but on the ports of this cluster."""
        return shell(self.cluster, command)


def shell(cluster: Cluster, command: str) -> str:
    shift = cluster.base_port - DEFAULT_BASE_PORT
    command = re.sub(r"\b[4-6]0\d\d\b", lambda port: str(int(port[0]) + shift), command)
    return run("bash", "-c", f"cd {shlex.quote(str(cluster.directory))} && PATH={SUPERVISOR.parent}:$PATH && {command}")


def attempt(*command: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*map(str, command)], capture_output=True, text=True, timeout=60, check=False)


def run(*command: object) -> str:
    """Runs a command that must succeed, and returns what it prints."""
    result = attempt(*command)
    assert result.returncode == 0, f"{command}: {result.stderr}{result.stdout}"
    return result.stdout


@pytest.fixture
def take(new_cluster: Callable[..., Cluster], monkeypatch: pytest.MonkeyPatch) -> Callable[[str], Shelf]:
    """Makes a cluster from an example, ready for `up`."""
    for name, value in ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    return lambda name: Shelf(name, new_cluster(base_port=free_base_port(named=2)))


@pytest.fixture
def network() -> Iterator[None]:
    """Keeps the questions for names on this machine."""
    with only_loopback():
        yield


@pytest.mark.guards_data
def test_etcd(network: None, take: Callable[[str], Shelf]) -> None:
    shelf = take("etcd")
    cluster = shelf.cluster

    def etcdctl(number: int, *words: str) -> subprocess.CompletedProcess[str]:
        return cluster.run("exec", number, "etcdctl", "--command-timeout=2s", *words)

    def eventually_has(number: int, key: str, value: str) -> None:
        """Asks only this node, which may be behind the others."""
        read = ("get", key, "--print-value-only", "--consistency=s")
        eventually(lambda: etcdctl(number, *read).stdout == f"{value}\n", f"node-{number} has {key}={value}")

    def eventually_writes(number: int, key: str, value: str) -> None:
        """A new leader may have to be elected first."""
        eventually(lambda: etcdctl(number, "put", key, value).returncode == 0, f"node-{number} takes {key}={value}")

    cluster.do("up")
    assert shelf.try_it() == "OK\n"
    eventually_has(3, "greeting", "hello")

    cluster.do("kill", 2)
    eventually_writes(1, "killed", "2")
    eventually_has(2, "killed", "2")
    cluster.do("restart", "all", "--rolling")
    eventually_has(1, "killed", "2")

    cluster.do("partition", "1,2", "3")
    eventually_writes(1, "side", "larger")
    eventually_has(2, "side", "larger")
    assert etcdctl(3, "put", "side", "smaller").returncode != 0
    cluster.do("heal")
    eventually_has(3, "side", "larger")

    cluster.do("add", 1)
    eventually_has(4, "side", "larger")
    eventually_writes(4, "added", "4")
    eventually_has(1, "added", "4")
    cluster.do("remove", 4)
    eventually(lambda: len(etcdctl(1, "member", "list").stdout.splitlines()) == 3, "three members are left")

    cluster.do("down")
    assert cluster.leftovers() == []


@pytest.mark.guards_data
def test_redis_cluster(take: Callable[[str], Shelf]) -> None:
    shelf = take("redis-cluster")
    cluster = shelf.cluster

    def redis(number: int, *words: str) -> str:
        """Follows redirections to the node that has the key."""
        return attempt("redis-cli", "-c", "-p", shelf.port(number), *words).stdout.strip()

    def eventually_works(number: int) -> None:
        eventually(lambda: "cluster_state:ok" in redis(number, "cluster", "info"), f"node-{number} sees all keys served")

    def eventually_replicated(replicas: int) -> None:
        """Only a replica that has copied its master can take over from it."""

        def is_replicated() -> bool:
            states = [redis(node["number"], "info", "replication") for node in cluster.status()["nodes"]]
            return sum("master_link_status:up" in state for state in states) == replicas

        eventually(is_replicated, f"{replicas} replicas have copied their masters")

    def master_of(key: str, seen_by: int) -> int:
        """The number of the node that has the key, as another node sees it."""
        slot = int(redis(seen_by, "cluster", "keyslot", key))
        for line in redis(seen_by, "cluster", "nodes").splitlines():
            _, address, flags, *rest = line.split()
            ranges = [tuple(map(int, part.split("-"))) for part in rest[5:] if re.fullmatch(r"\d+-\d+", part)]
            if "master" in flags and any(first <= slot <= last for first, last in ranges):
                return int(re.split("[:@]", address)[1]) - cluster.base_port
        raise AssertionError(f"nobody has slot {slot}")

    cluster.do("up")
    for master in (1, 2, 3):
        eventually_works(master)
    assert shelf.try_it() == "OK\n"
    assert redis(3, "get", "greeting") == "hello"

    eventually_replicated(3)
    # Redis replicates asynchronously, so a replica whose link is up may still lack the key.
    eventually(lambda: sum(redis(n, "keys", "greeting") == "greeting" for n in range(1, 7)) == 2, "the key is copied")
    # A replica takes over from a master that fails, and the old master follows it when it comes back.
    master = master_of("greeting", seen_by=6)
    other = next(number for number in (1, 2, 3) if number != master)
    cluster.do("kill", master, "--for", "1h")
    eventually(lambda: master_of("greeting", seen_by=other) != master, "a replica takes over")
    eventually(lambda: redis(other, "get", "greeting") == "hello", "the replica has the key")
    cluster.do("start", master)
    eventually_works(master)
    cluster.do("restart", "all", "--rolling", timeout=100)
    for number in range(1, 7):
        eventually_works(number)
    eventually(lambda: redis(1, "get", "greeting") == "hello", "the key survives a restart of all nodes")

    eventually_replicated(3)
    master = master_of("greeting", seen_by=1)
    other = next(number for number in range(1, 7) if number != master)
    cluster.do("partition", master)
    eventually(lambda: "cluster_state:fail" in redis(master, "cluster", "info"), "the smaller side refuses")
    eventually(lambda: redis(other, "set", "greeting", "larger side") == "OK", "the larger side accepts")
    cluster.do("heal")
    eventually(lambda: redis(master, "get", "greeting") == "larger side", "the smaller side gives in")

    cluster.do("add", 1)
    eventually_works(7)
    assert redis(7, "get", "greeting") == "larger side"
    cluster.do("remove", 7)
    cluster.do("down")
    assert cluster.leftovers() == []


def delivers(publisher_port: int, subscriber_port: int) -> bool:
    """Whether a NATS message that a client sends to one port reaches a subscriber at another."""
    try:
        return _delivers(publisher_port, subscriber_port)
    except ConnectionRefusedError:
        return False  # a server that has just been killed


def _delivers(publisher_port: int, subscriber_port: int) -> bool:
    with (
        socket.create_connection(("127.0.0.1", publisher_port), timeout=20) as publisher,
        socket.create_connection(("127.0.0.1", subscriber_port), timeout=20) as subscriber,
        subscriber.makefile("rb") as received,
    ):
        subscriber.sendall(b"SUB news 1\r\nPING\r\n")
        while received.readline() != b"PONG\r\n":
            pass
        publisher.sendall(b"PUB news 5\r\nhello\r\n")
        subscriber.settimeout(0.5)  # A message that is sent before the servers know of the subscriber is lost.
        try:
            while not received.readline().startswith(b"MSG news "):
                pass
        except TimeoutError:
            return False
        return received.readline() == b"hello\r\n"


def test_nats(take: Callable[[str], Shelf]) -> None:
    shelf = take("nats")
    cluster = shelf.cluster

    def eventually_delivers(sender: int, receiver: int) -> None:
        ports = shelf.port(sender, 1), shelf.port(receiver, 1)
        eventually(lambda: delivers(*ports), f"a message from node-{sender} reaches node-{receiver}")

    cluster.do("up")
    eventually(lambda: '"num_routes": 2' in shelf.try_it(), "each server knows both others")
    eventually_delivers(1, 3)
    cluster.do("kill", 2)
    eventually_delivers(1, 2)
    cluster.do("restart", "all", "--rolling")
    eventually_delivers(3, 1)

    cluster.do("partition", "1,2", "3")
    eventually_delivers(1, 2)
    assert not delivers(shelf.port(1, 1), shelf.port(3, 1))
    cluster.do("heal")
    eventually_delivers(1, 3)

    cluster.do("add", 1)
    eventually_delivers(4, 2)
    cluster.do("down")
    assert cluster.leftovers() == []


@pytest.mark.timeout(180)
def test_serf(take: Callable[[str], Shelf]) -> None:
    shelf = take("serf")
    cluster = shelf.cluster

    def eventually_sees(number: int, *alive: int, within: float = 20) -> None:
        def members() -> list[str]:
            return cluster.do("exec", number, "serf", "members", "-status=alive").splitlines()

        def sees() -> bool:
            assert sorted(line.split()[0] for line in members()) == [f"node-{other}" for other in alive]
            return True

        eventually(sees, f"node-{number} sees exactly {alive}", within)

    cluster.do("up")
    assert "node-1" in shelf.try_it()
    eventually_sees(1, 1, 2, 3)
    eventually_sees(3, 1, 2, 3)
    cluster.do("partition", "1,2", "3")
    eventually_sees(1, 1, 2)
    # A member that hears nobody doubts itself first, and takes three times as long to give the others up.
    eventually(lambda: "Suspect node-" in cluster.do("logs", 3), "node-3 suspects another")
    cluster.do("heal")
    # Serf dials a failed member only every 30 s.
    cluster.do("exec", 3, "serf", "join", cluster.node(1)["host"], cluster.node(2)["host"])
    eventually_sees(1, 1, 2, 3)
    eventually_sees(3, 1, 2, 3)
    cluster.do("kill", 2, "--for", "1h")
    eventually_sees(3, 1, 3)
    cluster.do("start", 2)
    eventually_sees(3, 1, 2, 3)
    cluster.do("restart", "all", "--rolling")
    cluster.do("add", 1)
    # A member that has just restarted may miss the gossip, and then learns of node-4 at Serf's full sync, every 30 s.
    eventually_sees(2, 1, 2, 3, 4, within=70)
    cluster.do("down")
    assert cluster.leftovers() == []


@pytest.mark.guards_data
def test_ipfs(network: None, take: Callable[[str], Shelf]) -> None:
    shelf = take("ipfs")
    cluster = shelf.cluster

    def ipfs(number: int, *words: str, stdin: str = "") -> str:
        return cluster.do("exec", number, "ipfs", *words, stdin=stdin).strip()

    def eventually_sees(number: int, *others: int) -> None:
        ids = {cluster.node(other)["id"] for other in others}
        eventually(
            lambda: {peer.split("/")[-1] for peer in ipfs(number, "swarm", "peers").split()} == ids,
            f"node-{number} has exactly the peers {others}",
            within=60,
        )

    cluster.do("up")
    assert ipfs(2, "id", "-f", "<id>") == cluster.node(2)["id"]
    eventually_sees(3, 1, 2)
    assert shelf.try_it() == "hello\n"

    cluster.do("partition", "1,2", "3")
    eventually_sees(1, 2)
    eventually_sees(3)
    file = ipfs(1, "add", "-q", stdin="larger side")
    assert ipfs(2, "cat", file) == "larger side"
    assert "deadline exceeded" in cluster.run("exec", 3, "ipfs", "--timeout=1s", "cat", file).stderr
    cluster.do("heal")
    cluster.do("add", 1, "--timeout", "50s")
    eventually_sees(3, 1, 2, 4)
    assert ipfs(3, "cat", file) == ipfs(4, "cat", file) == "larger side"
    assert cluster.restarts() == 0


@pytest.mark.guards_data
def test_bittorrent(network: None, take: Callable[[str], Shelf]) -> None:
    cluster = take("bittorrent").cluster
    if attempt("/usr/bin/python3", "-c", "import libtorrent").returncode != 0:
        pytest.skip("python3-libtorrent is not installed")
    film = os.urandom(1_000_000)

    def reports(number: int) -> list[str]:
        return re.findall(r"film: (.*)", cluster.do("logs", number))

    def eventually_downloads(number: int) -> None:
        eventually(lambda: any(line.startswith("100%") for line in reports(number)), f"node-{number} is done", within=60)
        eventually(lambda: (cluster.folder(number) / "downloads/film").read_bytes() == film, "the file is whole")

    cluster.do("up")
    cluster.do("partition", "1,2", "3")
    (cluster.folder(1) / "share/film").write_bytes(film)
    eventually_downloads(2)
    assert eventually(lambda: reports(3), "node-3 wants the file") == ["0%, peers: 0"]
    cluster.do("heal")
    eventually_downloads(3)
    cluster.do("add", 1)
    eventually_downloads(4)
    assert cluster.restarts() == 0


def test_dht(network: None, take: Callable[[str], Shelf]) -> None:
    shelf = take("dht")
    cluster = shelf.cluster
    value = "aGVsbG8="

    def request(number: int, key: str, *options: str) -> str:
        return cluster.run("exec", number, "curl", "-s", "--max-time", 2, *options, f"localhost:8000/key/{key}").stdout

    def eventually_finds(number: int, key: str) -> None:
        eventually(lambda: value in request(number, key), f"node-{number} finds {key}", within=60)

    cluster.do("up")
    assert value in shelf.try_it()
    eventually_finds(3, "greeting")
    cluster.do("partition", "1,2", "3")
    request(1, "side", "-d", json.dumps({"data": value}))
    eventually_finds(2, "side")
    assert value not in request(3, "side")
    cluster.do("heal")
    eventually_finds(3, "side")
    cluster.do("add", 1)
    eventually_finds(4, "side")
    assert cluster.restarts() == 0


@pytest.mark.parametrize("name", ["node-js", "python", "go"])
def test_programs_of_your_own(name: str, take: Callable[[str], Shelf]) -> None:
    """test_example_nodes.py tests them further."""
    shelf = take(name)
    shelf.cluster.do("up")
    shelf.try_it()
    shelf.cluster.eventually_all_store([{"hello": "world"}])
    shelf.cluster.do("down")


@pytest.mark.guards_data
def test_backup(take: Callable[[str], Shelf]) -> None:
    shelf = take("backup")
    shelf.cluster.do("up")
    assert "stored" in shelf.try_it()
    eventually(lambda: "hello" in shelf.shell("curl http://127.0.0.1:5003/values"), "node-3 has a copy")
    shelf.cluster.do("down")


def test_tracker(take: Callable[[str], Shelf]) -> None:
    shelf = take("tracker")
    cluster = shelf.cluster
    cluster.do("up")
    shelf.try_it()
    assert cluster.do("logs", "tracker").count("new peer") == 4
    cluster.do("partition", "tracker")
    shelf.shell("curl -sf -d hello localhost:4002")
    eventually(lambda: "hello" in shelf.shell("curl -s localhost:4003"), "the peers do without their tracker")
    cluster.do("down")
    assert cluster.leftovers() == []


def test_swim(take: Callable[[str], Shelf]) -> None:
    shelf = take("swim")
    cluster = shelf.cluster

    def eventually_all_alive() -> None:
        eventually(lambda: [member["state"] for member in json.loads(shelf.try_it())] == ["alive"] * 3, "node-1 sees all")

    def eventually_buries(number: int, other: int) -> None:
        """Looks at the latest news, because a busy machine makes members suspect each other for a moment."""

        def is_dead() -> bool:
            return re.findall(rf"node-{other} is (\w+)", cluster.do("logs", number))[-1:] == ["dead"]

        eventually(is_dead, f"node-{number} logs that node-{other} is dead")

    cluster.do("up")
    eventually_all_alive()
    eventually(lambda: cluster.do("logs", 3).count("has joined") == 2, "node-3 knows both others")
    cluster.do("partition", "1,2", "3")
    for number, other in (1, 3), (3, 1), (3, 2):
        eventually_buries(number, other)
    cluster.do("heal")
    eventually_all_alive()
    cluster.do("down")
    assert cluster.leftovers() == []


@pytest.mark.long
def test_the_hunt_finds_the_bug_of_swim(take: Callable[[str], Shelf]) -> None:
    cluster = take("swim").cluster
    (cluster.directory / "hunt").mkdir()
    (cluster.directory / "hunt/1.story").write_text(LATE_DATAGRAMS)
    result = cluster.run("hunt", "again", "--times", 4, "--clusters", 2, "--json")
    assert result.returncode == 1, result.stdout + result.stderr
    assert json.loads(result.stdout)["stories"][0]["promise"] == "acknowledged"

    program, plan = cluster.directory / "node.py", cluster.directory / "hunt.yaml"
    program.write_text(program.read_text().replace(" or name == sender", ""))
    plan.write_text(plan.read_text().replace("settle: 1s", "settle: 20s"))  # a busy machine must not break the promise
    cluster.do("hunt", "again", "--times", 4, "--clusters", 2)


@pytest.mark.parametrize("name", EXAMPLES)
def test_init_writes_the_whole_example(name: str, cluster: Cluster) -> None:
    (cluster.directory / "cluster.yaml").unlink()
    cluster.do("init", "--example", name)
    tracked = run("git", "-C", REPOSITORY / "Examples" / name, "ls-files").split()
    written = [str(file.relative_to(cluster.directory)) for file in cluster.directory.rglob("*") if file.is_file()]
    assert sorted(written) == sorted(tracked), "Sources/Cluster/CExamples/examples.c has the list"
    for file in tracked:
        assert (cluster.directory / file).read_text() == (REPOSITORY / "Examples" / name / file).read_text()


def test_init_lists_every_example(cluster: Cluster) -> None:
    lines = cluster.do("init", "--list").splitlines()[1:]
    assert sorted(line.split()[0] for line in lines) == sorted(EXAMPLES)


def test_an_unknown_example_gets_a_suggestion(cluster: Cluster) -> None:
    result = cluster.run("init", "--example", "etdc")
    assert result.returncode == 2
    assert "no example 'etdc'; did you mean etcd?" in result.stderr
    assert "redis-cluster" in result.stderr


@pytest.mark.guards_data
def test_an_example_overwrites_nothing(cluster: Cluster) -> None:
    result = cluster.run("init", "--example", "python")
    assert result.returncode == 1
    assert [file.name for file in cluster.directory.iterdir()] == ["cluster.yaml"]
