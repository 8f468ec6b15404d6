"""What a user does in every place. Runs inside the place, on its Python (3.9 or newer), in the current folder.

Prints a JSON object: for each step null if it works, or what went wrong.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
import tempfile
import traceback
import urllib.request
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
sys.path.append(str(REPOSITORY / "Tests/Support/harness"))

from eventually import eventually


class Cluster:
    def __init__(self, name: str) -> None:
        self.folder = Path(name)

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["supervisor", *words], cwd=self.folder, capture_output=True, text=True, timeout=120)

    def do(self, *words: str) -> str:
        result = self.run(*words)
        assert result.returncode == 0, f"supervisor {' '.join(words)}: {result.stdout}{result.stderr}"
        return result.stdout

    def status(self) -> dict:
        return json.loads(self.do("status", "--json"))

    def send(self, word: str) -> None:
        self.do("send", json.dumps({"word": word}), "--node", "1")

    def holders(self, word: str) -> list[int]:
        return [number for number in (1, 2, 3) if word in (self.folder / f"node-{number}/transactions.json").read_text()]

    def spread(self, word: str) -> None:
        self.send(word)
        eventually(lambda: self.holders(word) == [1, 2, 3], f"all nodes of {self.folder} store '{word}'")

    def watch(self, word: str) -> dict:
        """Spreads a transaction, and returns its first message between node-1 and node-2."""
        query = ("messages", "--json", "--link", "1-2", "--grep", word)
        self.do(*query)  # nodes report only once somebody has asked
        self.spread(word)
        return json.loads(eventually(lambda: self.do(*query), f"{self.folder} shows '{word}'").splitlines()[0])

    def partition_and_delay(self) -> None:
        self.do("partition", "1,2", "3")
        eventually(lambda: self.status()["mesh"]["links"] == 1, f"{self.folder} has one link")
        self.send("apart")
        eventually(lambda: self.holders("apart") == [1, 2], f"only one side of {self.folder} stores 'apart'")
        self.do("heal")
        self.do("wait", "--formed", "--converged")
        self.do("link", "1", "2", "--delay", "50ms")
        message = self.watch("slowly")
        assert message.get("delay_seconds") == 0.05, message


BUILT_IN, NODE, PYTHON = Cluster("built-in"), Cluster("node-js"), Cluster("python")
UDP, HOSTS = Cluster("udp"), Cluster("hosts")


def up() -> None:
    BUILT_IN.folder.mkdir()
    BUILT_IN.do("up", "3")
    assert BUILT_IN.status()["mesh"]["links"] == 3


def send() -> None:
    BUILT_IN.spread("hello")


def page() -> None:
    address, key = BUILT_IN.do("ui").strip().split("#")
    browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor())
    assert b"<title>" in browser.open(address, timeout=20).read()
    browser.open(f"{address}session", key.encode(), timeout=20)
    assert len(json.load(browser.open(f"{address}v1/status", timeout=20))["nodes"]) == 3


def host_names() -> None:
    """Only a name that is missing from /etc/hosts reaches the other services of nsswitch.conf."""
    BUILT_IN.do("stop", "2")
    (BUILT_IN.folder / "node-2/known-peers.json").write_text('["ws://nobody.invalid:4001", "ws://localhost:4001"]')
    BUILT_IN.do("start", "2")
    eventually(lambda: "nobody.invalid" in BUILT_IN.do("logs", "2"), "node-2 reports the name")
    BUILT_IN.do("wait", "--formed")
    assert BUILT_IN.status()["nodes"][1]["restarts"] == 0, BUILT_IN.do("logs", "2")


def localhost() -> None:
    cluster = Cluster("one-address")
    cluster.folder.mkdir()
    program = Path(__file__).with_name("one_address.py")
    config = f"base_port: 4300\nmesh: {{links: none}}\nworker: {{command: [python3, {program}]}}\n"
    (cluster.folder / "cluster.yaml").write_text(config)
    cluster.do("up", "2")
    eventually(lambda: len(list(cluster.folder.glob("node-*/greeted"))) == 2, "both nodes are greeted")
    cluster.do("down")


def own_programs() -> None:
    for cluster, base_port in (NODE, 4100), (PYTHON, 4200):
        shutil.copytree(REPOSITORY / "Examples" / cluster.folder, cluster.folder)
        with (cluster.folder / "cluster.yaml").open("a") as config:
            config.write(f"base_port: {base_port}\n")
        cluster.do("up", "3")
        cluster.spread("hello")


def own_messages() -> None:
    for cluster in NODE, PYTHON:
        cluster.do("wait", "--formed")
        assert cluster.watch("seen")["type"] == "TRANSACTION"


def own_faults() -> None:
    for cluster in NODE, PYTHON:
        cluster.partition_and_delay()


def check() -> None:
    rules = json.loads(NODE.do("check", "--json"))["rules"]
    assert {rule["result"] for rule in rules} == {"kept"}, rules


def greeters(name: str, config: str) -> Cluster:
    """Returns a cluster of two nodes of greeter.py. `config` may use COMMAND for that program."""
    cluster = Cluster(name)
    cluster.folder.mkdir()
    command = f"python3, {Path(__file__).with_name('greeter.py')}"
    (cluster.folder / "cluster.yaml").write_text("nodes: 2\ntemplate: none\n" + config.replace("COMMAND", command))
    return cluster


def eventually_greeted(cluster: Cluster) -> None:
    eventually(lambda: len(list(cluster.folder.glob("node-*/greeted"))) == 2, f"both nodes of {cluster.folder} are greeted")


def udp_program() -> None:
    others = "lists: {others: {of: others, each: 'localhost:{{port}}'}}"
    cluster = greeters(UDP.folder.name, f"base_port: 4400\nworker: {{command: [COMMAND, '{{{{list.others}}}}']}}\n{others}\n")
    cluster.do("up")
    assert [node["state"] for node in cluster.status()["nodes"]] == ["ready", "ready"]
    eventually_greeted(cluster)


def datagrams() -> None:
    def is_marked(mark: str) -> bool:
        return any(json.loads(line).get(mark) for line in UDP.do("messages", "--json").splitlines())

    try:
        UDP.do("link", "1", "2", "--duplicate", "100%")
        eventually(lambda: is_marked("duplicated"), "a datagram is duplicated")
        eventually(lambda: "twice" in UDP.do("logs"), "a node gets a datagram twice")
    finally:
        UDP.do("down")


def separate_hosts() -> None:
    others = "lists: {others: {of: others, each: '{{host}}:4500'}}"
    cluster = greeters(HOSTS.folder.name, f"hosts: separate\nworker: {{port: 4500, command: [COMMAND, '{{{{list.others}}}}']}}\n{others}\n")
    cluster.do("up")
    eventually_greeted(cluster)


def node_names() -> None:
    """Begins with `up`, whose advice counts here too."""
    try:
        HOSTS.do("up")
        found = HOSTS.do("exec", "1", "env", "RES_OPTIONS=timeout:1 attempts:1", "getent", "hosts", "node-2")
        assert found.split()[0] == HOSTS.status()["nodes"][1]["host"], found
    finally:
        HOSTS.run("down")


def own_loopback() -> None:
    """The copy keeps port 4001, although node-1 of the built-in cluster has it."""
    cluster = Cluster("fixed-port")
    cluster.folder.mkdir()
    command = "[sh, -c, 'echo $PORT > $0; exec supervisor node-worker', REPORT]"
    with tempfile.NamedTemporaryFile("r") as report:
        worker = f"worker: {{command: {command.replace('REPORT', report.name)}}}"
        (cluster.folder / "cluster.yaml").write_text(f"{worker}\nallow_outside: {report.name}\n")
        result = cluster.run("check", "--only", "1")
        port = report.read().strip()
    # A copy that moves has to work too. Only then does its warning count as advice.
    assert result.returncode == 0 and port, f"check has exited with {result.returncode}: {result.stdout}"
    assert port == "4001", result.stderr


def down() -> None:
    for cluster in BUILT_IN, NODE, PYTHON:
        status = cluster.status()
        processes = [Path(f"/proc/{process['pid']}") for process in (status["supervisor"], *status["nodes"])]
        cluster.do("down")
        eventually(lambda: not any(map(Path.exists, processes)), f"the processes of {cluster.folder} end")
        assert not list(cluster.folder.glob("node-*"))


STEPS = {
    "up": up,
    "send": send,
    "faults": BUILT_IN.partition_and_delay,
    "page": page,
    "host names": host_names,
    "localhost": localhost,
    "own programs": own_programs,
    "their messages": own_messages,
    "their faults": own_faults,
    "UDP": udp_program,
    "datagrams": datagrams,
    "separate hosts": separate_hosts,
    "node names": node_names,
    "check": check,
    "a copy's loopback": own_loopback,
    "down": down,
}


def failure_of(step: str) -> str | None:
    try:
        STEPS[step]()
    except Exception:  # the later steps may work all the same
        return traceback.format_exc()
    return None


if __name__ == "__main__":
    print(json.dumps({step: failure_of(step) for step in STEPS}))
