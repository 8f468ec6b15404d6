"""Programs that find out about their NATs and get through them: the example `punch`, and Debian's STUN client."""

import itertools
import json
import re
import subprocess

import pytest

from eventually import eventually
from examples import require
from hosts import LINKLESS, only_loopback

STUND = "/usr/sbin/stund"
#: What `stun` calls each kind of NAT.
KINDS = {
    "full-cone": "Independent Mapping, Independent Filter",
    "restricted": "Independent Mapping, Address Dependent Filter",
    "port-restricted": "Independent Mapping, Port Dependent Filter",
    "symmetric": "Dependent Mapping",
}
#: A symmetric NAT sends from a port that the rendezvous has not seen, which fails if the other NAT filters by port.
RELAYED = [{"symmetric"}, {"symmetric", "port-restricted"}]


@pytest.fixture(autouse=True)
def network():
    with only_loopback():
        yield


def log(cluster, number):
    return (cluster.folder(number) / "node.log").read_text()


def test_all_pairings_punch_or_relay_and_recover_from_rebinding(cluster):
    config = cluster.directory / "cluster.yaml"
    config.unlink()
    cluster.do("init", "--example", "punch")
    nats = dict(enumerate([*KINDS, *KINDS], 2))
    head = config.read_text().partition("  node-2: ")[0]
    config.write_text(head + "".join(f"  node-{number}: {{nat: {kind}}}\n" for number, kind in nats.items()))
    expected = {(a, b): "relayed" if {nats[a], nats[b]} in RELAYED else "direct" for a, b in itertools.permutations(nats, 2)}
    read = dict.fromkeys(nats, 0)

    def paths():
        return {(a, int(b)): path for a in nats for b, path in re.findall(r"node-(\d): (\w+)", log(cluster, a)[read[a] :])}

    cluster.do("up", 9)
    eventually(lambda: paths() == expected, "each pair has found its path")
    read = {number: len(log(cluster, number)) for number in nats}
    assert json.loads(cluster.do("rebind", "all", "--json"))["nodes"] == [f"node-{number}" for number in nats]
    eventually(lambda: paths() == expected, "each pair has found its path again")


@pytest.mark.parametrize("place", ["outside", "node-1"])
def test_stun_names_each_kind(new_cluster, request, place):
    require("stun")
    require(STUND)
    overrides = {f"node-{number}": {"nat": kind} for number, kind in enumerate(KINDS, 3)}
    if place == "outside":
        host = "127.0.0.2"
        server = subprocess.Popen([STUND, "-h", host, "-a", "127.0.0.3"])
        request.addfinalizer(server.wait)
        request.addfinalizer(server.kill)
    else:
        host = place
        overrides[place] = {"command": [STUND, "-h", "{{host}}", "-a", "127.0.0.3"]}
    cluster = new_cluster(
        f"hosts: separate\ntemplate: none\nhealth: {{check: none}}\n{LINKLESS}overrides: {json.dumps(overrides)}\n"
        f'worker: {{command: [sh, -c, "stun {host}; exec sleep 600"]}}'
    )
    cluster.do("up", 1)
    eventually(lambda: b"127.0.0.3:3479" in subprocess.check_output(["ss", "-uln"]), "stund listens")
    cluster.do("up", 6)
    for number, name in enumerate(["Open", *KINDS.values()], 2):
        verdict = eventually(lambda: re.search(r"Primary: (.*)\n", log(cluster, number)), "stun has decided")
        assert verdict[1].startswith(name)
